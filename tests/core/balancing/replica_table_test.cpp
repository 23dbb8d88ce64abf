// Tests for `replica_table`: health flags, the reuse of indices, the replica order and key owners.
#include "balancing/replica_table.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

using namespace troupe;
using namespace troupe::balancing;

namespace {

replica_info make_replica_info(std::uint64_t node) {
  return {.node = {node}, .name = "r" + std::to_string(node), .address = "127.0.0.1:7100"};
}

/// Checks that the number of keys of each replica is within five standard deviations of an equal share.
void check_even_spread(const replica_table& table, std::uint64_t keys_per_replica) {
  std::vector<double> key_counts(table.size());
  for (std::uint64_t key = 0; key < keys_per_replica * table.size(); ++key)
    ++key_counts[table.owner_of(key).value()];
  const auto mean = static_cast<double>(keys_per_replica);
  CHECK(std::ranges::min(key_counts) > mean - 5 * std::sqrt(mean));
  CHECK(std::ranges::max(key_counts) < mean + 5 * std::sqrt(mean));
}

}  // namespace

TEST_CASE("a new replica is unreachable and has no other health flag") {
  replica_table table;
  const auto i = table.add(make_replica_info(5));
  CHECK(table.has_flag(i, health_flag::unreachable));
  CHECK_FALSE(table.has_flag(i, health_flag::absent));
  CHECK_FALSE(table.has_flag(i, health_flag::draining));
  CHECK(table.info(i).name == "r5");
  CHECK(table.size() == 1);
}

TEST_CASE("health flags are independent and setting one reports whether it changed") {
  replica_table table;
  const auto i = table.add(make_replica_info(5));
  CHECK_FALSE(table.set_flag(i, health_flag::unreachable, true));
  CHECK(table.set_flag(i, health_flag::unreachable, false));
  CHECK(table.set_flag(i, health_flag::draining, true));
  CHECK_FALSE(table.set_flag(i, health_flag::draining, true));
  CHECK(table.set_flag(i, health_flag::unresponsive, true));
  CHECK(table.set_flag(i, health_flag::draining, false));
  CHECK(table.has_flag(i, health_flag::unresponsive));
  CHECK_FALSE(table.has_flag(i, health_flag::draining));
}

TEST_CASE("a free index is reused with a new generation and without the old flags") {
  replica_table table;
  table.add(make_replica_info(1));
  const auto i = table.add(make_replica_info(2));
  table.add(make_replica_info(3));
  table.set_flag(i, health_flag::draining, true);
  const auto first_generation = table.generation_of(i);
  table.remove(i);
  CHECK(table.has_flag(i, health_flag::absent));
  CHECK(table.has_flag(i, health_flag::unreachable));
  CHECK(table.size() == 3);
  const auto vacant_generation = table.generation_of(i);
  CHECK(vacant_generation != first_generation);
  CHECK(table.add(make_replica_info(4)) == i);
  CHECK(table.generation_of(i) != first_generation);
  CHECK(table.generation_of(i) != vacant_generation);
  CHECK_FALSE(table.has_flag(i, health_flag::absent));
  CHECK_FALSE(table.has_flag(i, health_flag::draining));
  CHECK(table.info(i).name == "r4");
  CHECK(table.add(make_replica_info(5)) == 3);
}

TEST_CASE("updating a replica's info does not change its hash, generation or health flags") {
  replica_table table;
  const auto i = table.add(make_replica_info(5));
  table.set_flag(i, health_flag::suspected, true);
  const auto replica_generation = table.generation_of(i);
  const auto hash = table.hash(i);
  auto moved = make_replica_info(5);
  moved.address = "127.0.0.1:7200";
  moved.distance = distance::remote;
  table.update_info(i, moved);
  CHECK(table.info(i).address == "127.0.0.1:7200");
  CHECK(table.distance_to(i) == distance::remote);
  CHECK(table.has_flag(i, health_flag::suspected));
  CHECK(table.generation_of(i) == replica_generation);
  CHECK(table.hash(i) == hash);
}

TEST_CASE("all routers agree on the replica order and on key owners regardless of reachability") {
  replica_table table;
  replica_table other_table;
  for (std::uint64_t node = 1; node <= 20; ++node)
    table.set_flag(table.add(make_replica_info(node)), health_flag::unreachable, false);
  other_table.add(make_replica_info(99));
  for (std::uint64_t node = 20; node > 0; --node) other_table.add(make_replica_info(node));
  other_table.remove(0);
  for (std::uint32_t n = 0; n < 20; ++n) {
    const auto index = table.nth_by_hash(n);
    const auto other_index = other_table.nth_by_hash(n);
    CHECK(table.info(index).node == other_table.info(other_index).node);
    CHECK(table.hash(index) == other_table.hash(other_index));
    if (n > 0) CHECK(table.hash(table.nth_by_hash(n - 1)) < table.hash(index));
  }
  for (std::uint64_t key = 0; key < 20'000; ++key)
    REQUIRE(table.info(table.owner_of(key).value()).node ==
            other_table.info(other_table.owner_of(key).value()).node);
}

TEST_CASE("an empty table has no key owners and a single replica owns every key") {
  replica_table table;
  CHECK_FALSE(table.owner_of(5));
  const auto i = table.add(make_replica_info(3));
  for (std::uint64_t key = 0; key < 100; ++key) REQUIRE(table.owner_of(key) == i);
  table.remove(i);
  CHECK_FALSE(table.owner_of(5));
}

TEST_CASE("removing a replica moves only its keys and adding it back restores them") {
  replica_table before;
  for (std::uint64_t node = 0; node < 30; ++node) before.add(make_replica_info(node));
  auto table = before;
  table.remove(7);
  for (std::uint64_t key = 0; key < 20'000; ++key) {
    REQUIRE(table.owner_of(key) != 7u);
    if (before.owner_of(key) != 7u) REQUIRE(table.owner_of(key) == before.owner_of(key));
  }
  table.add(make_replica_info(7));
  for (std::uint64_t key = 0; key < 20'000; ++key) REQUIRE(table.owner_of(key) == before.owner_of(key));
}

TEST_CASE("keys spread evenly over few or many replicas with consecutive or random node ids" *
          doctest::test_suite("slow")) {
  struct sample {
    std::uint64_t replicas, id_sets, keys_per_replica;
  };
  random_source random(1);
  for (const auto size :
       {sample{2, 100, 2500}, {3, 100, 2500}, {4, 100, 2500}, {10, 20, 2500}, {100, 2, 1000}, {1000, 1, 100}})
    for (std::uint64_t id_set = 0; id_set < size.id_sets; ++id_set) {
      CAPTURE(size.replicas);
      CAPTURE(id_set);
      replica_table table;
      for (std::uint64_t n = 1; n <= size.replicas; ++n)
        table.add(make_replica_info(id_set == 0 ? n : random()));
      check_even_spread(table, size.keys_per_replica);
    }
}

TEST_CASE("two replicas with the same hash are added and removed independently") {
  replica_table table;
  const auto first = table.add(make_replica_info(5));
  const auto second = table.add(make_replica_info(5));
  table.remove(first);
  CHECK(table.owner_of(9) == second);
}
