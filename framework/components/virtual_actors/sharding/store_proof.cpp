#include "virtual_actors/sharding/store_proof.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "virtual_actors/sharding/store_health.hpp"

namespace troupe::sharding {

namespace {

/// How long replicas that start together wait for the oldest, so that they do not form separate groups.
constexpr duration max_start_delay = 1s;
/// A longer gap between two checks is a pause, after which the membership may be out of date.
constexpr duration max_check_interval = 500ms;

// These are multiples of `store_health::ready_timeout`.
/// A witness that cannot write stays ready for a while, and gossip then needs time to report that.
constexpr int max_doubt = 2;
/// The gap between these two lets the replicas that have seen a rollback stop before the others do.
constexpr int renewal_age = 3, proof_lifetime = 5;
/// Covers replicas that regain the store some time after this one.
constexpr int yield_period = 10;

bool is_older(identity left, identity right) {
  return std::tie(left.epoch, left.node) < std::tie(right.epoch, right.node);
}

std::string describe_mismatch(const peer& other) {
  return "replica " + other.name +
         " is running, but its writes do not arrive in this node's actor store; all replicas must use the "
         "same store, which cannot be in memory or a copy. Correct its location, and restart this node. If "
         "all other members have failed instead, start a new one to confirm that";
}

}  // namespace

bool awaits_heartbeat(const membership_snapshot& membership) {
  return std::ranges::any_of(membership.members, [](const auto& entry) {
    return entry.second.state == member_state::alive && entry.second.readiness == ready_state::starting;
  });
}

store_proof::store_proof(node_id self, duration lease) : self_(self), lease_(lease) {}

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
  std::vector<replica> unproven;
  const auto has_fresh_proof = [this](identity id) {
    return writers_.contains(id) && writers_.at(id) < renewal_age * store_health::ready_timeout(lease_);
  };
  for (const auto id : witnesses(listed, membership))
    if (const auto* const entry = listed.find(id.node);
        entry != nullptr && entry->id == id && !has_fresh_proof(id))
      unproven.push_back(*entry);
  return unproven;
}

void store_proof::observe_heartbeat(const replica& writer, std::uint64_t version, time_point now) {
  auto& known = heartbeats_.try_emplace({writer.id, writer.heartbeat_slot}, heartbeat{version}).first->second;
  if (std::exchange(known.version, version) >= version) return;
  // One step could be an operator who makes a new copy because this one was refused.
  const auto previous = std::exchange(known.advanced_at, now);
  if (mismatch_.empty() || (previous && now - *previous < store_health::ready_timeout(lease_)))
    writers_[writer.id] = 0s;
}

void store_proof::record_rollback() {
  forget_writers();
  yields_for_ = yield_period * store_health::ready_timeout(lease_);
}

void store_proof::expire_proofs(const std::vector<identity>& witnesses, duration elapsed, duration limit) {
  for (auto& [id, age] : writers_)
    age = listed_.contains(id) && std::ranges::count(witnesses, id) != 0 ? age + elapsed : 0s;
  std::erase_if(writers_, [limit](const auto& entry) { return entry.second >= limit; });
}

std::optional<identity> store_proof::find_winning_group(const std::vector<identity>& witnesses,
                                                        identity self) const {
  std::vector<identity> own{self}, others;
  for (const auto id : witnesses) (writers_.contains(id) ? own : others).push_back(id);
  if (yields_for_ > 0s && !others.empty()) return others.front();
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
  const auto elapsed =
      std::clamp<duration>(now - std::min(std::exchange(last_check_, now), now), 0s, max_check_interval);
  const auto is_gone = [&](identity id) {
    const auto* const member = membership.find(id.node);
    return member == nullptr || member->epoch != id.epoch;
  };
  std::erase_if(writers_, [&](const auto& entry) { return is_gone(entry.first); });
  std::erase_if(heartbeats_, [&](const auto& entry) { return is_gone(entry.first.first); });
  auto longest_lease = lease_;
  const auto previously_listed = std::exchange(listed_, {});
  for (const auto& entry : listed.replicas) {
    listed_.insert(entry.id);
    longest_lease = std::max(longest_lease, entry.lease);
    // A new entry is a write too, and is seen sooner than a heartbeat.
    if (!is_first_check && mismatch_.empty() && !previously_listed.contains(entry.id))
      writers_[entry.id] = 0s;
  }

  const auto running = witnesses(listed, membership);
  const auto winning_group = find_winning_group(running, self);
  if (mismatch_.empty() || !winning_group)
    is_proven_ |= std::ranges::any_of(running, [&](identity id) { return writers_.contains(id); });
  const bool is_doubted = is_proven_ ? winning_group.has_value() : !running.empty();
  doubted_for_ = is_doubted ? doubted_for_ + elapsed : 0s;
  const auto ready_timeout = store_health::ready_timeout(longest_lease);
  if (doubted_for_ >= max_doubt * ready_timeout && mismatch_.empty()) {
    mismatch_ = describe_mismatch(*membership.find(winning_group.value_or(running.front()).node));
    is_proven_ = false;
    forget_writers();
  }
  if (!is_proven_ && running.empty() && mismatch_.empty())
    is_proven_ = now - first_check_ >= max_start_delay || !has_older_starting_replica(membership, self);
  if (is_proven_ && !is_doubted) yields_for_ -= std::min(yields_for_, elapsed);
  // An isolated node cannot tell which witnesses are still running.
  if (!membership.isolated) expire_proofs(running, elapsed, proof_lifetime * ready_timeout);

  if (is_proven_) {
    mismatch_.clear();
    return {};
  }
  if (!mismatch_.empty()) return error{code::failed_precondition, mismatch_};
  return error{code::unavailable,
               "this node is checking that it has the same actor store as the other replicas"};
}

}  // namespace troupe::sharding
