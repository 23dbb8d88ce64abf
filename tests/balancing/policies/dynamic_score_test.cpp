// The policy over the score: a key's owner, and ties. The score itself is in replica_set_test.cpp.
#include <cstdint>

#include <doctest/doctest.h>

#include "balancing/policy_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("the dynamic score keeps a key at its owner until the owner is busier than the others") {
  bench it(4);
  it.warm();
  pick_args what;
  what.key = 99;
  const replica_index owner = it.pick(what).replica;
  for (int i = 0; i < 20; ++i) CHECK(it.pick(what).replica == owner);
  for (int i = 0; i < 3; ++i) it.begin_at(owner);
  CHECK(it.pick(what).replica != owner);
}

TEST_CASE("a key leaves an owner that returns errors for four calls in five, although it is not ejected") {
  bench fixture(4);
  fixture.warm(10ms);
  const replica_index owner = fixture.pick(keyed(99)).replica;
  for (int i = 0; i < 50; ++i)
    for (replica_index replica = 0; replica < 4; ++replica)
      fixture.serve(replica, 10ms, replica == owner && i % 5 != 0 ? outcome::error : outcome::success);
  CHECK(fixture.pick(keyed(99)).replica != owner);
  CHECK_FALSE(fixture.seen().is_ejected(owner));
}

TEST_CASE("equal scores are broken uniformly") {
  bench it(5);
  it.warm();
  for (const auto& [who, count] : it.picks(5000)) {
    CHECK(count > 900);
    CHECK(count < 1100);
  }
}

TEST_CASE("the dynamic score gives a new replica that never responds at most two of 60 calls") {
  CHECK(lost_at_mute_newcomer(policy_kind::dynamic_score) <= 2);
}

TEST_CASE("a replica whose first calls all await something gets its share of the others") {
  bench it(2);
  constexpr std::uint32_t polls = 7;
  for (std::uint32_t i = 0; i < polls; ++i) (void)it.begin_at(1);
  int there = 0;
  for (int i = 0; i < 100; ++i) {
    const picked_replica picked = it.begin();
    there += picked.replica == 1 ? 1 : 0;
    while (const auto whom = it.replicas.probe_due(it.random, it.now)) {
      auto load = report(it.replicas.own_in_flight(*whom));
      load.yours = load.in_flight;
      load.suspended = *whom == 1 ? polls : 0;
      it.replicas.probed(*whom, it.replicas.life_of(*whom), load, it.now);
    }
    const time_point started = it.now;
    it.now += 1ms;
    it.end(picked, started);
  }
  CHECK(there > 30);
}
