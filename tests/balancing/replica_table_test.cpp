// Who is there: indices that are used anew, lives that tell them apart, and an order that all routers share.
#include "balancing/replica_table.hpp"

#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::balancing;

namespace {

replica_info facts_of(std::uint64_t node) {
  return {.node = {node}, .name = "r" + std::to_string(node), .address = "127.0.0.1:7100"};
}

}  // namespace

TEST_CASE("who has come is unreachable until told otherwise, and nothing else is held against it") {
  replica_table it;
  const auto i = it.add(facts_of(5));
  CHECK(it.is(i, health_flag::unreachable));
  CHECK_FALSE(it.is(i, health_flag::absent));
  CHECK_FALSE(it.is(i, health_flag::draining));
  CHECK(it.facts(i).name == "r5");
  CHECK(it.size() == 1);
}

TEST_CASE("what is held against a replica is told once, each for itself") {
  replica_table it;
  const auto i = it.add(facts_of(5));
  CHECK_FALSE(it.set(i, health_flag::unreachable, true));
  CHECK(it.set(i, health_flag::unreachable, false));
  CHECK(it.set(i, health_flag::draining, true));
  CHECK_FALSE(it.set(i, health_flag::draining, true));
  CHECK(it.set(i, health_flag::unresponsive, true));
  CHECK(it.set(i, health_flag::draining, false));
  CHECK(it.is(i, health_flag::unresponsive));
  CHECK_FALSE(it.is(i, health_flag::draining));
}

TEST_CASE("an index that is free is used anew, by another life without a past") {
  replica_table it;
  it.add(facts_of(1));
  const auto i = it.add(facts_of(2));
  it.add(facts_of(3));
  it.set(i, health_flag::draining, true);
  const auto first = it.life_of(i);
  it.remove(i);
  CHECK(it.is(i, health_flag::absent));
  CHECK(it.is(i, health_flag::unreachable));
  CHECK(it.size() == 3);
  const auto between = it.life_of(i);
  CHECK(between != first);
  CHECK(it.add(facts_of(4)) == i);
  CHECK(it.life_of(i) != first);
  CHECK(it.life_of(i) != between);
  CHECK_FALSE(it.is(i, health_flag::absent));
  CHECK_FALSE(it.is(i, health_flag::draining));
  CHECK(it.facts(i).name == "r4");
  CHECK(it.add(facts_of(5)) == 3);
}

TEST_CASE("other words about a replica change neither its place nor what is held against it") {
  replica_table it;
  const auto i = it.add(facts_of(5));
  it.set(i, health_flag::suspected, true);
  const auto life = it.life_of(i);
  const auto hash = it.hash(i);
  const auto generation = it.generation();
  auto moved = facts_of(5);
  moved.address = "127.0.0.1:7200";
  moved.distance = distance::remote;
  it.describe(i, moved);
  CHECK(it.facts(i).address == "127.0.0.1:7200");
  CHECK(it.distance_to(i) == distance::remote);
  CHECK(it.is(i, health_flag::suspected));
  CHECK(it.life_of(i) == life);
  CHECK(it.hash(i) == hash);
  CHECK(it.generation() == generation);
}

TEST_CASE("the generation changes whenever somebody comes or goes, and at nothing else") {
  replica_table it;
  const auto empty = it.generation();
  const auto i = it.add(facts_of(5));
  const auto with = it.generation();
  CHECK(with != empty);
  it.set(i, health_flag::unreachable, false);
  CHECK(it.generation() == with);
  it.remove(i);
  CHECK(it.generation() != with);
  CHECK(it.generation() != empty);
}

TEST_CASE("all routers see replicas in one order, and keys at one owner, reachable or not") {
  replica_table one;
  replica_table other;
  for (std::uint64_t node = 1; node <= 20; ++node)
    one.set(one.add(facts_of(node)), health_flag::unreachable, false);
  other.add(facts_of(99));
  for (std::uint64_t node = 20; node > 0; --node) other.add(facts_of(node));
  other.remove(0);
  for (std::uint32_t n = 0; n < 20; ++n) {
    const auto here = one.nth_by_hash(n);
    const auto there = other.nth_by_hash(n);
    CHECK(one.facts(here).node == other.facts(there).node);
    CHECK(one.hash(here) == other.hash(there));
    if (n > 0) CHECK(one.hash(one.nth_by_hash(n - 1)) < one.hash(here));
  }
  for (std::uint64_t key = 0; key < 1000; ++key)
    REQUIRE(one.facts(one.owners_of(key).next().value()).node ==
            other.facts(other.owners_of(key).next().value()).node);
}
