// Tests for the `weighted` policy: smooth weighted round robin with static weights.
#include <algorithm>
#include <vector>

#include <doctest/doctest.h>

#include "core/balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("the weighted policy follows the weights exactly and without bursts") {
  replica_set_fixture fixture(0, policy_kind::weighted);
  fixture.add_replica(500);
  fixture.add_replica(100);
  fixture.add_replica(100);
  std::vector<replica_index> order;
  for (int i = 0; i < 70; ++i) order.push_back(fixture.pick().replica);
  CHECK(std::count(order.begin(), order.end(), 0u) == 50);
  CHECK(std::count(order.begin(), order.end(), 1u) == 10);
  int streak = 0;
  int longest_streak = 0;
  for (replica_index replica : order)
    longest_streak = std::max(longest_streak, streak = replica == 0 ? streak + 1 : 0);
  CHECK(longest_streak <= 4);
}
