#include "membership/swim/observer_view.hpp"

#include <algorithm>
#include <utility>

#include "membership/swim/precedence.hpp"

namespace troupe::membership {

void observer_view::apply(const sync_message& message, time_point now, std::vector<member>& changed) {
  if (message.kind == sync_kind::list) {
    for (const auto& [node, record] : members_) unlisted_.insert(node);
    listed_entries_.emplace();
  }
  value_->merge(message.value.entries);
  for (const auto& entry : message.value.entries)
    if (listed_entries_ && listed_entries_->size() < replicated_value::max_entries)
      listed_entries_->push_back(entry);
  for (const auto& member_update : message.updates)
    if (apply_update(member_update, now)) changed.push_back(members_.at(member_update.subject.node));
  if (message.more) return;
  initialized_ = true;
  // A sender that has not joined does not know the other members and the value yet, so their absence
  // means nothing.
  if (message.member_count == 0) return;
  remove_unlisted(now, changed);
  if (listed_entries_) value_->replace(*std::exchange(listed_entries_, std::nullopt));
}

/// Copies `member_update` into the member list. Returns true if the member changed.
bool observer_view::apply_update(const update& member_update, time_point now) {
  const auto node = member_update.subject.node;
  unlisted_.erase(node);
  const auto found = members_.find(node);
  const bool needs_space = found == members_.end() && members_.size() >= max_members_;
  if (needs_space && !(is_live(member_update.state) && forget_departed_member())) return false;
  const bool is_new = found == members_.end() || found->second.id != member_update.subject;
  if (is_new) {
    forget(node);
    members_[node] = {.id = member_update.subject, .state = member_update.state, .state_since = now};
  }
  auto& record = members_.at(node);
  bool has_changed =
      is_new || record.mode != member_update.mode || record.address != member_update.attributes->address;
  record.incarnation = member_update.incarnation;
  record.mode = member_update.mode;
  record.name = member_update.attributes->name;
  record.address = member_update.attributes->address;
  if (member_update.registration && member_update.registration->version > record.registration.version) {
    record.registration = *member_update.registration;
    has_changed = true;
  }
  return set_state(record, member_update.state, member_update.reporter, now) || has_changed;
}

void observer_view::remove_unlisted(time_point now, std::vector<member>& changed) {
  for (const auto node : std::exchange(unlisted_, {})) {
    auto& record = members_.at(node);
    if (!is_live(record.state))
      forget(node);
    else if (set_state(record, state::dead, {}, now))
      changed.push_back(record);
  }
}

/// Applies the state that was reported for a member. Returns true if the member changed.
bool observer_view::set_state(member& record, state reported, node_id reporter, time_point now) {
  const auto node = record.id.node;
  if (reported != state::dead)
    lost_at_.erase(node);
  else if (is_live(record.state))
    lost_at_.emplace(node, now);
  auto shown = reported;
  overruled_.erase(node);
  if (reported == state::dead && now < alive_until(node)) {
    shown = state::suspect;
    overruled_.insert(node);
  }
  if (record.state == shown && record.reporter == reporter) return false;
  if (record.state != shown) record.state_since = now;
  record.state = shown;
  record.reporter = reporter;
  return true;
}

void observer_view::keep_alive_until(identity peer, time_point until) {
  if (const auto found = members_.find(peer.node); found != members_.end() && found->second.id == peer)
    alive_until_[peer.node] = until;
}

time_point observer_view::alive_until(node_id node) const {
  const auto found = alive_until_.find(node);
  return found == alive_until_.end() ? time_point::min() : found->second;
}

void observer_view::tick(time_point now, std::vector<member>& changed) {
  for (const auto node : std::set(overruled_))
    if (auto& record = members_.at(node); set_state(record, state::dead, record.reporter, now))
      changed.push_back(record);
}

time_point observer_view::next_deadline() const {
  auto next = never;
  for (const auto node : overruled_) next = std::min(next, alive_until(node));
  return next;
}

std::vector<endpoint> observer_view::lost_since(time_point since) const {
  std::vector<endpoint> addresses;
  for (const auto& [node, lost_at] : lost_at_)
    if (lost_at >= since) addresses.push_back(members_.at(node).address);
  return addresses;
}

/// Removes the member that has been dead or gone for the longest time. Returns false if all members are live.
bool observer_view::forget_departed_member() {
  const member* oldest = nullptr;
  for (const auto& [node, record] : members_)
    if (!is_live(record.state) && (oldest == nullptr || record.state_since < oldest->state_since))
      oldest = &record;
  if (oldest == nullptr) return false;
  forget(oldest->id.node);
  return true;
}

void observer_view::forget(node_id node) {
  unlisted_.erase(node);
  overruled_.erase(node);
  alive_until_.erase(node);
  lost_at_.erase(node);
  members_.erase(node);
}

}  // namespace troupe::membership
