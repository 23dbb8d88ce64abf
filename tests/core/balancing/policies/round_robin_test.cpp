// Tests for the `round_robin` policy.
#include <map>

#include <doctest/doctest.h>

#include "core/balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("round_robin picks each replica in turn and continues after one is removed") {
  replica_set_fixture fixture(3, policy_kind::round_robin);
  for (int i = 0; i < 9; ++i) CHECK(fixture.begin_attempt().replica == static_cast<replica_index>(i % 3));
  fixture.replicas.remove(1);
  std::map<replica_index, int> picks = fixture.count_picks(10);
  CHECK(picks[0] == 5);
  CHECK(picks[2] == 5);
}
