#include "router/calls/owner_routing.hpp"

#include <algorithm>

namespace troupe::router {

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
