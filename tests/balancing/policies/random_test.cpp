// Tests for the `random` policy.
#include <doctest/doctest.h>

#include "balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("the random policy picks replicas uniformly") {
  replica_set_fixture fixture(4, policy_kind::random);
  for (const auto& [replica, count] : fixture.count_picks(4000)) {
    CHECK(count > 900);
    CHECK(count < 1100);
  }
}
