// Tests for the `dynamic_score` policy: key affinity, tie breaking and new replicas. The score itself is
// tested in replica_set_test.cpp.
#include <cstdint>

#include <doctest/doctest.h>

#include "core/balancing/policy_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("dynamic_score keeps a key with its owner until the owner is busier than the others") {
  replica_set_fixture fixture(4);
  fixture.warm_up();
  pick_args args;
  args.key = 99;
  const replica_index owner = fixture.pick(args).replica;
  for (int i = 0; i < 20; ++i) CHECK(fixture.pick(args).replica == owner);
  for (int i = 0; i < 3; ++i) fixture.begin_attempt_at(owner);
  CHECK(fixture.pick(args).replica != owner);
}

TEST_CASE("a key leaves an owner that returns errors for four calls in five even if it is not ejected") {
  replica_set_fixture fixture(4);
  fixture.warm_up(10ms);
  const replica_index owner = fixture.pick(args_with_key(99)).replica;
  for (int i = 0; i < 50; ++i)
    for (replica_index replica = 0; replica < 4; ++replica)
      fixture.complete_call(replica, 10ms,
                            replica == owner && i % 5 != 0 ? outcome::error : outcome::success);
  CHECK(fixture.pick(args_with_key(99)).replica != owner);
  CHECK_FALSE(fixture.estimates().is_ejected(owner));
}

TEST_CASE("dynamic_score breaks ties uniformly at random") {
  replica_set_fixture fixture(5);
  fixture.warm_up();
  for (const auto& [replica, count] : fixture.count_picks(5000)) {
    CHECK(count > 900);
    CHECK(count < 1100);
  }
}

TEST_CASE("dynamic_score sends at most two of 60 calls to a new replica that never responds") {
  CHECK(count_calls_to_unresponsive_new_replica(policy_kind::dynamic_score) <= 2);
}

TEST_CASE("a replica whose first calls are all long polls still gets its share of later calls") {
  replica_set_fixture fixture(2);
  constexpr std::uint32_t long_polls = 7;
  for (std::uint32_t i = 0; i < long_polls; ++i)
    (void)fixture.begin_attempt({.pinned_node = fixture.replicas.node_of(1), .is_long_poll = true});
  int picks_of_replica_1 = 0;
  for (int i = 0; i < 100; ++i) {
    const picked_replica picked = fixture.begin_attempt();
    picks_of_replica_1 += picked.replica == 1 ? 1 : 0;
    const time_point started = fixture.now;
    fixture.now += 1ms;
    fixture.end_attempt(picked, started);
  }
  CHECK(picks_of_replica_1 > 30);
}
