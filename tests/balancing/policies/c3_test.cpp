// Tests for the `c3` policy, which ranks replicas by service time multiplied by the cube of the queue length.
#include <vector>

#include <doctest/doctest.h>

#include "balancing/policy_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("c3 cubes the queue length so that a slower replica with a shorter queue wins") {
  replica_set_fixture fixture(2, policy_kind::c3);
  for (int i = 0; i < 20; ++i) {
    fixture.complete_call(0, 10ms);
    fixture.complete_call(1, 30ms);
  }
  // The first call goes to the fast replica 0. The second goes to the slow replica 1, because the score of
  // replica 0 is now worse: 2^3 * 10 ms > 1^3 * 30 ms. From then on, the picks alternate.
  std::vector<replica_index> order;
  for (int i = 0; i < 5; ++i) order.push_back(fixture.begin_attempt().replica);
  CHECK(order == std::vector<replica_index>{0, 1, 0, 1, 0});
}

TEST_CASE("c3 sends only one call to a new replica that never responds") {
  CHECK(count_calls_to_unresponsive_new_replica(policy_kind::c3) == 1);
}
