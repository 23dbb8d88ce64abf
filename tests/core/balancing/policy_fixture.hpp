// Helpers that simulate traffic through a policy and count the calls that each replica receives.
#pragma once

#include <cstdint>
#include <deque>
#include <map>

#include "core/balancing/replica_set_fixture.hpp"

namespace troupe::balancing::test {

/// Simulates `calls` calls with distinct affinity keys, four in flight at a time, and returns the number of
/// calls per replica. Each call succeeds after 1 ms, except that the replica with the index `unresponsive`
/// never responds.
inline std::map<replica_index, int> simulate_calls(replica_set_fixture& fixture, int calls,
                                                   replica_index unresponsive = ~0u) {
  struct pending_attempt {
    picked_replica picked;
    time_point started;
  };
  std::deque<pending_attempt> in_flight;
  std::map<replica_index, int> calls_per_replica;
  for (int n = 0; n < calls; ++n) {
    fixture.now += 250us;
    if (in_flight.size() == 4) {
      const pending_attempt oldest = in_flight.front();
      in_flight.pop_front();
      rpc::load_report load = make_load_report(fixture.replicas.local_in_flight(oldest.picked.replica));
      load.caller_in_flight = load.in_flight;
      if (oldest.picked.replica != unresponsive)
        fixture.end_attempt(oldest.picked, oldest.started, outcome::success, &load);
    }
    in_flight.push_back({fixture.begin_attempt(args_with_key(static_cast<std::uint64_t>(n))), fixture.now});
    ++calls_per_replica[in_flight.back().picked.replica];
  }
  while (!in_flight.empty()) {
    if (in_flight.front().picked.replica != unresponsive)
      fixture.end_attempt(in_flight.front().picked, in_flight.front().started);
    in_flight.pop_front();
  }
  return calls_per_replica;
}

/// Balances 60 calls over four healthy replicas and a new one that never responds, and returns how many calls
/// the new one received. A load-aware policy should send it one call, and no more until it responds.
inline int count_calls_to_unresponsive_new_replica(policy_kind kind) {
  replica_set_fixture fixture(4, kind);
  fixture.warm_up();
  const replica_index new_replica = fixture.add_replica();
  return simulate_calls(fixture, 60, new_replica)[new_replica];
}

}  // namespace troupe::balancing::test
