// Tests for the `least_request` policy, which compares two random replicas by this router's calls in flight.
#include <doctest/doctest.h>

#include "core/balancing/policy_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("least_request spreads this router's calls in flight evenly") {
  replica_set_fixture fixture(4, policy_kind::least_request);
  for (int i = 0; i < 400; ++i) fixture.begin_attempt();
  for (replica_index replica = 0; replica < 4; ++replica) {
    CHECK(fixture.explain_replica(replica).in_flight >= 95);
    CHECK(fixture.explain_replica(replica).in_flight <= 105);
  }
}

TEST_CASE("least_request sends only one call to a new replica that never responds") {
  CHECK(count_calls_to_unresponsive_new_replica(policy_kind::least_request) == 1);
}
