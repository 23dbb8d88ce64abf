// A fixture and shared checks for the policies that route by affinity key.
#pragma once

#include <cstdint>
#include <map>

#include <doctest/doctest.h>

#include "balancing/replica_set_fixture.hpp"

namespace troupe::balancing::test {

/// A load balancer with ten replicas that are past slow start. `owners` records the replica to which each
/// affinity key below 2,000 is initially routed.
struct key_policy_fixture : replica_set_fixture {
  explicit key_policy_fixture(policy_kind kind) : replica_set_fixture(10, kind) {
    warm_up();
    for (std::uint64_t key = 0; key < 2000; ++key) owners[key] = owner(key);
  }

  replica_index owner(std::uint64_t key) { return pick(args_with_key(key)).replica; }
  int count_moved_keys() {
    int count = 0;
    for (const auto& [key, initial_owner] : owners) count += owner(key) != initial_owner;
    return count;
  }

  std::map<std::uint64_t, replica_index> owners;
};

/// Checks that two routers with different statistics retry a call on the same replica after the first attempt
/// went to the replica that owns the call's affinity key.
inline void check_same_failover_everywhere(key_policy_fixture& fixture, policy_kind kind) {
  replica_set_fixture other_router(0, kind);
  for (int i = 0; i < 10; ++i) other_router.add_replica();
  for (std::uint64_t key = 0; key < 100; ++key) {
    pick_args args = args_with_key(key);
    const replica_index first[] = {fixture.owners[key]};
    args.tried = first;
    CHECK(fixture.pick(args).replica == other_router.pick(args).replica);
  }
}

/// Checks that five concurrent calls with the same affinity key all go to the replica that owns the key. Such
/// a small burst must not trigger the bounded-load spillover.
inline void check_burst_stays_at_owner(key_policy_fixture& fixture) {
  for (int i = 0; i < 5; ++i) CHECK(fixture.begin_attempt(args_with_key(7)).replica == fixture.owners[7]);
}

/// Checks that 100 concurrent calls with the same affinity key spill over to other replicas. No replica may
/// exceed m + 4 * sqrt(m) = 24 calls, where m = 11 is the mean load per replica plus one.
inline void check_bounded_load(key_policy_fixture& fixture) {
  std::map<replica_index, int> calls_per_replica;
  for (int i = 0; i < 100; ++i) ++calls_per_replica[fixture.begin_attempt(args_with_key(7)).replica];
  for (const auto& [replica, count] : calls_per_replica) CHECK(count <= 24);
  CHECK(calls_per_replica.size() >= 5);
}

}  // namespace troupe::balancing::test
