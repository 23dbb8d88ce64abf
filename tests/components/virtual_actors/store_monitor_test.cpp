// Tests the detection of two clusters on one store, in virtual time.
// tests/components/virtual_actors/simulated/store_health_test.cpp tests outages and restores on whole nodes.
#include <algorithm>
#include <string>

#include <doctest/doctest.h>

#include "world_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::test;

/// Machines 0 and 1 form one cluster, and machines 2 and 3 form another. The clusters do not gossip.
struct two_clusters : world_fixture {
  two_clusters() : world_fixture(4, {}, actor_class::of<cell>(std::string())) {}

  void start_pair(std::size_t first) {
    for (const auto index : {first, first + 1}) start(machines[index]);
    set_member_state(machines[first], machines[first + 1], member_state::alive);
    set_member_state(machines[first + 1], machines[first], member_state::alive);
  }
  std::uint64_t shards_of_pair(std::size_t first) const {
    return machines[first].stats().shards + machines[first + 1].stats().shards;
  }
  bool has_logged(const std::string& text) const {
    return std::any_of(logged_errors.begin(), logged_errors.end(),
                       [&](const std::string& line) { return line.find(text) != std::string::npos; });
  }
};

}  // namespace

TEST_CASE("a second cluster with the same name takes no shards until the first one has exited") {
  two_clusters world;
  world.start_pair(0);
  world.advance(10s);
  world.start_pair(2);
  for (int i = 0; i < 40; ++i) {
    world.advance(1s);
    REQUIRE(world.shards_of_pair(0) == world_fixture::total_shards);
    REQUIRE(world.machines[2].stats().store_ready == 0);
  }
  CHECK(world.has_logged("which is running but is not a member of this node's cluster"));
  CHECK(world.machines[0].stats().store_foreign_writes + world.machines[1].stats().store_foreign_writes > 0);
  world.kill(world.machines[0]), world.kill(world.machines[1]);
  world.advance(8s);
  CHECK(world.shards_of_pair(2) == world_fixture::total_shards);
  CHECK(world.machines[2].stats().store_ready == 1);
}

TEST_CASE("two clusters that host different services on one store are reported") {
  two_clusters world;
  world.start_pair(0);
  world.advance(1min);
  CHECK(world.logged_errors.empty());
  world.service = "test.Other";
  ++world.interface_id;
  SUBCASE("the clusters have the same name") {}
  SUBCASE("the clusters have different names") { world.cluster = "another"; }
  world.start_pair(2);
  world.advance(30s);
  CHECK(world.has_logged("two clusters are using one actor store"));
  CHECK(world.shards_of_pair(0) + world.shards_of_pair(2) == 2 * world_fixture::total_shards);
}

TEST_CASE("a cluster that replaces an exited one is not reported as a second cluster") {
  two_clusters world;
  world.start_pair(0);
  world.advance(10s);
  world.kill(world.machines[0]), world.kill(world.machines[1]);
  world.start_pair(2);
  world.advance(1min);
  CHECK(world.shards_of_pair(2) == world_fixture::total_shards);
  CHECK(world.logged_errors.empty());
}
