#include "membership/swim/observer_view.hpp"

#include <utility>

namespace troupe::membership {

using membership::member;
using membership::state;
using membership::sync_digest;

namespace {

sync_digest digest_of(const member& record) {
  return {record.id, record.incarnation, record.registration.version, record.state};
}

}  // namespace

std::optional<sync_digest> observer_view::find(node_id node) const {
  const auto found = members_.find(node);
  return found == members_.end() ? std::nullopt : std::optional(digest_of(found->second));
}

void observer_view::for_each(const std::function<void(const sync_digest&)>& visit) const {
  for (const auto& [node, record] : members_) visit(digest_of(record));
}

/// Returns an update about `node` that omits its mode and services. The omission is harmless, because this
/// process only pulls the member list (as an observer), and members never request updates from it.
membership::update observer_view::update_of(node_id node, with_registration) const {
  membership::update member_update;
  const auto& record = members_.at(node);
  member_update.subject = record.id;
  member_update.incarnation = record.incarnation;
  member_update.state = record.state;
  member_update.attributes = membership::make_attributes(record.name, record.address);
  return member_update;
}

membership::sync_session observer_view::begin(endpoint peer_address,
                                              membership::sync_message& opening) const {
  using membership::sync_session;
  sync_session session(sync_session::side::initiator, {}, peer_address, max_members_);
  opening = session.open(*this);
  return session;
}

result<std::optional<membership::sync_message>> observer_view::receive(
    membership::sync_session& session, const membership::sync_message& message, time_point now,
    std::vector<member>& changed) {
  if (auto status = session.admit(message); !status) return status.error();
  if (message.kind == membership::sync_kind::busy) {
    session.reject();
    return std::optional<membership::sync_message>();
  }
  for (const auto& member_update : message.updates) {
    if (member_update.state == state::suspect) suspects_.insert(member_update.subject.node);
    if (apply_update(member_update, now)) changed.push_back(members_.at(member_update.subject.node));
  }
  for (const auto& tombstone : message.tombstones)
    if (const auto found = members_.find(tombstone.subject.node);
        found != members_.end() && found->second.id == tombstone.subject &&
        set_state(found->second, tombstone.state, {}, now))
      changed.push_back(found->second);
  auto outcome = session.respond(message, *this);
  if (!session.is_done()) return std::move(outcome.reply);
  initialized_ = true;
  // A member sends all its current suspects whenever this client fetches the member list, so a suspect that
  // was not sent this time is alive again.
  for (auto& [node, record] : members_)
    if (record.state == state::suspect && !suspects_.contains(node) &&
        set_state(record, state::alive, {}, now))
      changed.push_back(record);
  suspects_.clear();
  return std::move(outcome.reply);
}

void observer_view::keep_alive_until(identity peer, time_point until) {
  if (const auto found = members_.find(peer.node); found != members_.end() && found->second.id == peer)
    alive_until_[peer.node] = until;
}

bool observer_view::set_state(member& record, state new_state, node_id reporter, time_point now) {
  if (new_state == state::dead && now < alive_until_[record.id.node]) {
    new_state = state::suspect;
    suspects_.insert(record.id.node);
  }
  if (record.state == new_state && record.reporter == reporter) return false;
  digest_.remove(digest_of(record));
  if (record.state != new_state) record.state_since = now;
  record.state = new_state;
  record.reporter = reporter;
  digest_.add(digest_of(record));
  return true;
}

/// Removes the member that has been dead or gone for the longest time. Returns false if all members are live.
bool observer_view::forget_departed_member() {
  const member* oldest = nullptr;
  for (const auto& [node, record] : members_)
    if (!is_live(record.state) && (oldest == nullptr || record.state_since < oldest->state_since))
      oldest = &record;
  if (oldest == nullptr) return false;
  const node_id node = oldest->id.node;
  digest_.remove(digest_of(*oldest));
  alive_until_.erase(node);
  members_.erase(node);
  return true;
}

/// Merges `member_update` into the member list, unless it is outdated. Returns true if the member changed.
bool observer_view::apply_update(const membership::update& member_update, time_point now) {
  const auto node = member_update.subject.node;
  if (!member_update.attributes) return false;
  const bool needs_space = !members_.contains(node) && members_.size() >= max_members_;
  if (needs_space && !(is_live(member_update.state) && forget_departed_member())) return false;
  const auto [entry, is_new] = members_.try_emplace(node);
  auto& record = entry->second;
  const auto is_new_epoch = is_new || member_update.subject.epoch > record.id.epoch;
  if (!is_new_epoch &&
      (member_update.subject.epoch < record.id.epoch || member_update.incarnation < record.incarnation))
    return false;
  if (!is_new) digest_.remove(digest_of(record));
  bool changed = is_new_epoch || member_update.incarnation > record.incarnation;
  if (is_new_epoch) {
    record = {};
    record.id = member_update.subject;
    record.state = member_update.state;
    record.state_since = now;
  }
  record.incarnation = member_update.incarnation;
  record.mode = member_update.mode;
  record.name = member_update.attributes->name;
  record.address = member_update.attributes->address;
  if (member_update.registration && member_update.registration->version > record.registration.version) {
    record.registration = *member_update.registration;
    changed = true;
  }
  digest_.add(digest_of(record));
  return set_state(record, member_update.state, member_update.reporter, now) || changed;
}

}  // namespace troupe::membership
