// Tests for the `peak_ewma` policy, which compares two random replicas by expected latency.
#include <doctest/doctest.h>

#include "balancing/policy_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("peak_ewma never picks the slowest replica and picks the others in proportion to their rank") {
  replica_set_fixture fixture(3, policy_kind::peak_ewma);
  for (int i = 0; i < 20; ++i) {
    fixture.complete_call(0, 10ms);
    fixture.complete_call(1, 30ms);
    fixture.complete_call(2, 90ms);
  }
  auto picks = fixture.count_picks(3000);
  CHECK(picks[0] > 1900);
  CHECK(picks[0] < 2100);
  CHECK(picks[2] == 0);
}

TEST_CASE("peak_ewma sends only one call to a new replica that never responds") {
  CHECK(count_calls_to_unresponsive_new_replica(policy_kind::peak_ewma) == 1);
}
