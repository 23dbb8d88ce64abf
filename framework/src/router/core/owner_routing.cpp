#include "router/core/owner_routing.hpp"

#include <algorithm>

#include "router/core/attempt.hpp"
#include "router/core/peer_manager.hpp"
#include "router/core/service_state.hpp"

namespace troupe::router {

namespace {

/// Picks a replica to send the call to when the virtual actor's owner is unknown or unusable. That replica
/// either owns the actor or reports who does. Prefers a replica that the call has not tried, unless that
/// replica is draining or unresponsive.
std::optional<balancing::picked_replica> pick_for_owner_lookup(const call_state& call, service_state& service,
                                                               random_source& random, time_point now) {
  const auto untried = pick_replica(call, balancing::pick_args::reuse_policy::no, service, random, now);
  if (untried && !service.replicas.has_flag(untried->replica, balancing::health_flag::draining) &&
      !service.replicas.has_flag(untried->replica, balancing::health_flag::unresponsive))
    return untried;
  return service.replicas.pick(*service.policy, {.group = call.group()}, random, now);
}

}  // namespace

node_id owner_hints::owner_of(std::uint64_t key, const balancing::replica_set& replicas) {
  const auto shard = sharding::shard_of(key);
  auto& hint = by_shard_[shard];
  if (hint) return *hint;
  double highest_bid = 0;
  for (balancing::replica_index i = 0; i < replicas.size(); ++i) {
    if (replicas.has_flag(i, balancing::health_flag::absent)) continue;
    const auto& info = replicas.info(i);
    if (const auto replica_bid = sharding::rendezvous_score({info.node, info.weight}, shard);
        replica_bid > highest_bid)
      hint = info.node, highest_bid = replica_bid;
  }
  return hint.value_or(node_id{});
}

void owner_hints::set_owner(std::uint64_t key, node_id owner) { by_shard_[sharding::shard_of(key)] = owner; }

owner_route route_to_owner(const call_state& call, service_state& service, peer_manager& peers,
                           duration max_wait, random_source& random, time_point now, actions& out) {
  node_state* owner = peers.find(service.owners->owner_of(*call.spec.affinity, service.replicas));
  std::optional<balancing::picked_replica> picked;
  // A draining node may already have handed off the virtual actor and be about to disconnect. Send the call
  // to that node only after another replica has rejected the call.
  if (owner != nullptr && owner->status == node_status::draining && call.exempt_attempts == 0)
    owner = nullptr;
  if (owner != nullptr && owner->find(call.spec.service) != nullptr && !owner->unresponsive) {
    if (service.uses_subset) peers.subsets().connect_on_demand(*owner, now, out);
    if (owner->congested || (owner->is_on_first_dial() && now < call.started + max_wait))
      return {.replica = std::nullopt, .waits_for_connection = true};
    picked = service.replicas.pick(*service.policy, {.group = call.group(), .pinned_node = owner->self.node},
                                   random, now);
    // With a candidate count of 0, `troupe explain` gives "presumed owner of the key" as the reason for the
    // pick.
    if (picked) picked->candidates = 0;
  }
  if (!picked) picked = pick_for_owner_lookup(call, service, random, now);
  if (picked) picked->redirect_threshold = 0;
  return {.replica = picked};
}

time_point redirect_retry_time(const call_state& call, const attempt_record& last, time_point earliest,
                               time_point now) {
  // The delay grows with the call's age, so that calls waiting for an actor to move do not overload its next
  // owner with retries.
  const time_point retry_at = std::max(earliest, now + std::min<duration>((now - call.started) / 10, 500ms));
  // Leave time for a response. If an attempt were in flight at the deadline, the caller could not know
  // whether it was executed. That is already unknown if an earlier attempt was lost.
  if (call.unknown_outcomes > 0) return retry_at;
  const duration needed = std::max(std::min<duration>(2 * (last.ended - last.started), 500ms),
                                   (call.spec.deadline - call.started) / 20);
  return retry_at + needed > call.spec.deadline ? never : retry_at;
}

}  // namespace troupe::router
