// Tests how clients follow the member list and how nodes join, with real nodes in virtual time.
#include <string>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "components/testing/shop_fixture.hpp"

using namespace troupe;

namespace {

void host_nothing(node&) {}

std::uint64_t counter_of(node& member, const std::string& name) {
  const auto reply = member.client<admin::Admin>().connections().to_node(member.self().node).result().wait();
  REQUIRE(reply);
  for (const auto entry : reply->getCounters())
    if (entry.getName() == name.c_str()) return entry.getValue();
  FAIL("no such counter");
  return 0;
}

/// Returns true if the test's client can call the node with the id `target`.
bool can_call(testing::cluster& cluster, node_id target) {
  return static_cast<bool>(
      cluster.client<admin::Admin>().node().to_node(target).timeout(100ms).result().wait());
}

}  // namespace

TEST_CASE("an idle client opens no connections") {
  CHECK(testing::simulate(3, [](testing::simulation& cluster) {
    cluster.add("web", 1, host_nothing);
    cluster.wait(5s);
    const auto accepted = counter_of(cluster[0], "connections_accepted");
    cluster.wait(10min);
    CHECK(counter_of(cluster[0], "connections_accepted") == accepted);
  }));
}

TEST_CASE("a node that is its own seed does not start while another seed checks its wrong address") {
  std::string log;
  (void)testing::simulate(1, [&](testing::simulation& cluster) {
    cluster.add("seed", 2, host_nothing);
    cluster.options.advertise = to_string(cluster[1].address());
    cluster.freeze(1);
    CHECK_THROWS(cluster.add("misplaced", 1, host_nothing));  // The other nodes never discover it.
    log = cluster.log("misplaced-1");
  });
  CHECK(log.find("cannot connect to this node") != std::string::npos);
  CHECK(log.find("has started") == std::string::npos);
}

TEST_CASE("new nodes that are their own seeds wait for a slow cluster, but not forever") {
  for (const std::size_t count : {1u, 2u})
    for (const bool recovers : {true, false})
      CHECK(testing::simulate(2, [=](testing::simulation& cluster) {
        const auto old_nodes = cluster.add("old", count, host_nothing);
        for (const auto index : old_nodes) cluster.freeze(index);
        cluster.options.join = {"127.0.0.2:7000", "127.0.0.3:7000", "127.0.0.4:7000"};
        const auto started_at = cluster.now();
        cluster.add("new", count, host_nothing);
        cluster.wait(started_at + 8s - cluster.now());
        CHECK(cluster.log("new-*").find("has started") == std::string::npos);
        for (const auto index : old_nodes)
          if (recovers) cluster.thaw(index);
        CHECK(cluster.eventually([&] { return cluster[count].joined(); }));
        CHECK(cluster[count].members().size() == (recovers ? 2 * count : count));
      }));
}

TEST_CASE("the first node of a cluster does not wait for seeds that are not running") {
  CHECK(testing::simulate(1, [](testing::simulation& cluster) {
    cluster.options.join = {"127.0.0.1:7000", "127.0.0.2:7000", "127.0.0.3:7000"};
    cluster.add("first", 1, host_nothing);
    CHECK(cluster.eventually([&] { return cluster[0].joined(); }, 1s));
  }));
}

TEST_CASE("a client drops the members of a cluster that was replaced at once") {
  CHECK(testing::simulate(10, [](testing::simulation& cluster) {
    for (const auto index : cluster.add("old", 3, host_nothing)) cluster.kill(index);
    cluster.add("new", 3, host_nothing);
    CHECK(cluster.eventually([&] { return cluster.has_converged(); }, 2s));
  }));
}

TEST_CASE("a client keeps learning of changes while any one member is frozen") {
  for (std::size_t frozen = 0; frozen < 3; ++frozen)
    CHECK(testing::simulate(3, [frozen](testing::simulation& cluster) {
      cluster.add("web", 3, host_nothing);
      cluster.freeze(frozen);
      CHECK(cluster.eventually([&] { return cluster.has_converged(); }, 5s));
    }));
}

TEST_CASE("a client can call the larger side of a partition, whichever member it subscribed to") {
  for (std::size_t alone = 0; alone < 3; ++alone)
    CHECK(testing::simulate(3, [alone](testing::simulation& cluster) {
      cluster.add("web", 3, host_nothing);
      const testing::cluster::nodes others{(alone + 1) % 3, (alone + 2) % 3};
      cluster.partition({alone}, others);
      cluster.wait(30s);
      for (const auto index : others) CHECK(can_call(cluster, cluster[index].self().node));
      cluster.heal();
      CHECK(cluster.eventually([&] { return cluster.has_converged(); }));
    }));
}
