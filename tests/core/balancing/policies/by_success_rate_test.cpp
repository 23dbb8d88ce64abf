// Tests for the `by_success_rate` policy, which picks by success rate and breaks ties by load.
#include <doctest/doctest.h>

#include "core/balancing/policy_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("by_success_rate picks the fewest failures and breaks ties by load") {
  replica_set_fixture fixture(3, policy_kind::by_success_rate);
  fixture.warm_up();
  fixture.complete_call(0, 1ms, outcome::failure);
  CHECK(fixture.count_picks(50)[0] == 0);
  for (int i = 0; i < 6; ++i) fixture.begin_attempt();
  CHECK(fixture.replicas.local_in_flight(0) == 0);
  CHECK(fixture.replicas.local_in_flight(1) == 3);
  CHECK(fixture.replicas.local_in_flight(2) == 3);
}

TEST_CASE("by_success_rate sends only one call to a new replica that never responds") {
  CHECK(count_calls_to_unresponsive_new_replica(policy_kind::by_success_rate) == 1);
}
