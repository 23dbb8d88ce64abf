// Tests for the `by_latency` policy, which picks the replica with the lowest expected latency.
#include <doctest/doctest.h>

#include "core/balancing/policy_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("by_latency picks the lowest expected latency including queueing even if that replica is busier") {
  replica_set_fixture fixture(2, policy_kind::by_latency);
  // Replica 0 needs 10 ms per request and has two requests queued ahead, so a call to it takes 30 ms.
  const rpc::load_report fast = make_load_report(3, 1, 10ms);
  const rpc::load_report slow = make_load_report(1, 1, 100ms);
  for (int i = 0; i < 10; ++i) {
    fixture.complete_call(0, 30ms, outcome::success, &fast);
    fixture.complete_call(1, 100ms, outcome::success, &slow);
  }
  CHECK(fixture.count_picks(50)[0] == 50);
  CHECK(fixture.estimates().load(0) > fixture.estimates().load(1));
}

TEST_CASE("by_latency sends only one call to a new replica that never responds") {
  CHECK(count_calls_to_unresponsive_new_replica(policy_kind::by_latency) == 1);
}
