// Tests for `replica_table`: health flags, the reuse of indices, and a replica order that all routers share.
#include "balancing/replica_table.hpp"

#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::balancing;

namespace {

replica_info make_replica_info(std::uint64_t node) {
  return {.node = {node}, .name = "r" + std::to_string(node), .address = "127.0.0.1:7100"};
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
  const auto table_version = table.version();
  auto moved = make_replica_info(5);
  moved.address = "127.0.0.1:7200";
  moved.distance = distance::remote;
  table.update_info(i, moved);
  CHECK(table.info(i).address == "127.0.0.1:7200");
  CHECK(table.distance_to(i) == distance::remote);
  CHECK(table.has_flag(i, health_flag::suspected));
  CHECK(table.generation_of(i) == replica_generation);
  CHECK(table.hash(i) == hash);
  CHECK(table.version() == table_version);
}

TEST_CASE("the table version changes only when a replica is added or removed") {
  replica_table table;
  const auto empty_version = table.version();
  const auto i = table.add(make_replica_info(5));
  const auto version_after_add = table.version();
  CHECK(version_after_add != empty_version);
  table.set_flag(i, health_flag::unreachable, false);
  CHECK(table.version() == version_after_add);
  table.remove(i);
  CHECK(table.version() != version_after_add);
  CHECK(table.version() != empty_version);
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
  for (std::uint64_t key = 0; key < 1000; ++key)
    REQUIRE(table.info(table.owners_of(key).next().value()).node ==
            other_table.info(other_table.owners_of(key).next().value()).node);
}
