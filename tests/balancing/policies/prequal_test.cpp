// Tests for the `prequal` policy, which excludes the most loaded ("hot") replicas and picks the fastest of
// the rest.
#include <doctest/doctest.h>

#include "balancing/policy_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("prequal picks the fastest replica that is not among the most loaded") {
  replica_set_fixture fixture(5, policy_kind::prequal);
  for (int i = 0; i < 20; ++i) {
    fixture.complete_call(0, 10ms);
    for (const replica_index slower : {1u, 2u, 3u}) fixture.complete_call(slower, 30ms);
    fixture.complete_call(4, 60ms);
  }
  CHECK(fixture.count_picks(50)[0] == 50);
  // One call in flight makes replica 0 the most loaded ("hot") replica, so the policy must skip it.
  fixture.begin_attempt_at(0);
  const auto picks = fixture.count_picks(90);
  CHECK(picks.count(0) == 0);
  CHECK(picks.count(4) == 0);
  CHECK(picks.size() == 3);
}

TEST_CASE("prequal sends only one call to a new replica that never responds") {
  CHECK(count_calls_to_unresponsive_new_replica(policy_kind::prequal) == 1);
}
