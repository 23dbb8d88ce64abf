#include "virtual_actors/sharding/store_proof.hpp"

#include <algorithm>
#include <tuple>

#include "virtual_actors/sharding/store_health.hpp"

namespace troupe::sharding {

namespace {

/// How long replicas that start together wait for the oldest, so that they do not form separate groups.
constexpr duration max_start_delay = 1s;

bool is_older(identity left, identity right) {
  return std::tie(left.epoch, left.node) < std::tie(right.epoch, right.node);
}

std::string describe_mismatch(const peer& other) {
  return "replica " + other.name +
         " is running, but its writes do not arrive in this node's actor store; all replicas must use the "
         "same store, which cannot be in memory or a copy. Correct its location, and restart this node";
}

}  // namespace

bool awaits_heartbeat(const membership_snapshot& membership) {
  return std::ranges::any_of(membership.members, [](const auto& entry) {
    return entry.second.state == member_state::alive && entry.second.readiness == ready_state::starting;
  });
}

store_proof::store_proof(node_id self, duration lease)
    : self_(self), ready_timeout_(store_health::ready_timeout(lease)) {}

std::vector<identity> store_proof::witnesses(const directory& listed,
                                             const membership_snapshot& membership) const {
  std::vector<identity> found;
  for (const auto& [node, member] : membership.members) {
    const identity id{node, member.epoch};
    const auto* const entry = listed.find(node);
    if (node != self_ && member.state == member_state::alive && member.readiness == ready_state::ready &&
        !member.is_stuck && (member.weight > 0 || (entry != nullptr && entry->id == id)))
      found.push_back(id);
  }
  return found;
}

std::vector<replica> store_proof::heartbeats_to_read(const directory& listed,
                                                     const membership_snapshot& membership) const {
  std::vector<replica> writers;
  if (is_proven_) return writers;
  for (const auto id : witnesses(listed, membership))
    if (const auto* const entry = listed.find(id.node); entry != nullptr && entry->id == id)
      writers.push_back(*entry);
  return writers;
}

void store_proof::observe_heartbeat(const replica& writer, std::uint64_t version) {
  is_proven_ |=
      first_heartbeats_.try_emplace({writer.id, writer.heartbeat_slot}, version).first->second < version;
}

std::optional<identity> store_proof::find_larger_group(const std::vector<identity>& witnesses,
                                                       identity self) const {
  std::vector<identity> own{self}, others;
  for (const auto id : witnesses) (once_listed_.contains(id) ? own : others).push_back(id);
  if (others.size() < own.size()) return std::nullopt;
  const auto oldest = std::ranges::min(others, is_older);
  if (others.size() == own.size() && is_older(std::ranges::min(own, is_older), oldest)) return std::nullopt;
  return oldest;
}

bool store_proof::has_older_starting_replica(const membership_snapshot& membership, identity self) const {
  return std::ranges::any_of(membership.members, [&](const auto& entry) {
    const auto& [node, member] = entry;
    return member.hosts_service && member.state == member_state::alive &&
           is_older({node, member.epoch}, self) &&
           (member.readiness == ready_state::starting || member.readiness == ready_state::ready);
  });
}

result<void> store_proof::check(const directory& listed, const membership_snapshot& membership,
                                time_point now) {
  const identity self{self_, membership.members.at(self_).epoch};
  const bool is_first_check = first_check_ == never;
  first_check_ = std::min(first_check_, now);
  std::erase_if(once_listed_, [&](const identity& id) {
    const auto* const member = membership.find(id.node);
    return listed.find(id.node) == nullptr && (member == nullptr || member->epoch != id.epoch);
  });
  // A new entry is a write too, and replicas that start together see it sooner than a heartbeat.
  const auto running = witnesses(listed, membership);
  for (const auto& entry : listed.replicas)
    if (once_listed_.insert(entry.id).second && !is_first_check)
      is_proven_ |= std::ranges::count(running, entry.id) > 0;

  const auto larger_group = find_larger_group(running, self);
  outnumbered_since_ = larger_group ? std::min(outnumbered_since_, now) : never;
  if (is_proven_ && larger_group && now - outnumbered_since_ >= ready_timeout_) {
    is_proven_ = false;
    first_heartbeats_.clear();
    mismatch_ = describe_mismatch(*membership.find(larger_group->node));
  }

  // A witness that cannot write stays ready for `ready_timeout_`, and gossip then needs time to report that.
  waiting_since_ = is_proven_ || running.empty() ? never : std::min(waiting_since_, now);
  if (waiting_since_ != never && now - waiting_since_ >= 2 * ready_timeout_)
    mismatch_ = describe_mismatch(*membership.find(running.front().node));
  if (!is_proven_ && running.empty() && mismatch_.empty())
    is_proven_ = now - first_check_ >= max_start_delay || !has_older_starting_replica(membership, self);

  if (is_proven_) {
    mismatch_.clear();
    return {};
  }
  if (!mismatch_.empty()) return error{code::failed_precondition, mismatch_};
  return error{code::unavailable,
               "this node is checking that it has the same actor store as the other replicas"};
}

}  // namespace troupe::sharding
