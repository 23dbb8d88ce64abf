// Tests for the `by_load` policy, which picks the replica with the fewest requests per worker.
#include <doctest/doctest.h>

#include "core/balancing/policy_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("by_load picks the lowest load per worker regardless of latency") {
  replica_set_fixture fixture(3, policy_kind::by_load);
  const rpc::load_report busy = make_load_report(6, 4, 1ms);         // 1.5 requests per worker
  const rpc::load_report one_worker = make_load_report(2, 1, 20ms);  // 2 requests per worker
  const rpc::load_report many_workers = make_load_report(6, 8, 50ms);
  for (int i = 0; i < 10; ++i) {
    fixture.complete_call(0, 1ms, outcome::success, &busy);
    fixture.complete_call(1, 20ms, outcome::success, &one_worker);
    fixture.complete_call(2, 50ms, outcome::success, &many_workers);
  }
  for (const replica_index i : {0u, 1u, 2u})
    fixture.complete_call(i, 0s, outcome::cancelled, i == 0 ? &busy : i == 1 ? &one_worker : &many_workers);
  CHECK(fixture.count_picks(50)[2] == 50);
}

TEST_CASE("by_load sends only one call to a new replica that never responds") {
  CHECK(count_calls_to_unresponsive_new_replica(policy_kind::by_load) == 1);
}
