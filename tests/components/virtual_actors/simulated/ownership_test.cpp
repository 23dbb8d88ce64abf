// Tests which nodes own virtual actors after crashes and network partitions, on whole nodes in a
// deterministic simulation. To try more random seeds, set TROUPE_SEEDS.
#include <cstdint>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>

#include "components/virtual_actors/cell.hpp"

namespace ownership {

using namespace troupe;
using testing::simulation;
using names = std::set<std::string>;

void add_cells(simulation& sim, std::size_t replicas, std::size_t callers = 0) {
  sim.add("cell", replicas, [store = store_of(sim)](node& host_node) {
    host_virtual<test::cell>(host_node, {.actors = {.rebalance_window = 200ms}}, store, host_node.name());
  });
  if (callers > 0) sim.add("caller", callers, [](node&) {});
  sim.wait(4s);
}

/// Reads 60 keys from the node `caller`, and returns the names of their owners.
names find_owners(simulation& sim, std::size_t caller, duration timeout = 1s) {
  const auto cell_client = sim[caller].client<cells::Cell>();
  names owners;
  sim.run(60, [&](std::size_t key) -> task<> {
    const auto reply = co_await cell_client.get(static_cast<std::int64_t>(key)).timeout(timeout).result();
    sim.check(reply, "a read succeeds, but: " + (reply ? "" : reply.error().explain()));
    owners.insert(reply->node);
  });
  return owners;
}

std::uint64_t directory_version(simulation& sim) {
  std::uint64_t version = 0;
  store_of(sim)->load({.service = "test.Cell/directory"},
                      [&](const auto& row) { version = row.value().version; });
  return version;
}

void check_directory_is_stable(simulation& sim) {
  const auto version = directory_version(sim);
  sim.wait(1min);
  sim.check(directory_version(sim) == version, "the shard directory no longer changes");
}

void heal_and_check(simulation& sim, std::size_t replicas) {
  sim.heal();
  sim.wait(45s);
  sim.check(find_owners(sim, 0).size() == replicas, "all replicas own actors again");
}

TEST_CASE("ownership: any number of survivors take over" * doctest::test_suite("slow")) {
  for (const auto& sizes : {std::pair{3u, 1u}, {8u, 3u}, {6u, 1u}}) {
    CAPTURE(sizes.first);
    const auto outcome = testing::simulate(2, [sizes](simulation& sim) {
      const auto [total, survivors] = sizes;
      add_cells(sim, total);
      for (std::size_t index = survivors; index < total; ++index) sim.freeze(index);
      sim.check(find_owners(sim, 0, 18s).size() == survivors, "the survivors serve all keys");
    });
    CHECK_MESSAGE(outcome, outcome);
  }
}

TEST_CASE("ownership: the side of a partition that has more members gets all actors" *
          doctest::test_suite("slow")) {
  struct split {
    std::size_t replicas = 0, callers = 0;
    simulation::nodes larger, smaller;
    names owners;
  };
  for (const auto& plan :
       {split{3, 0, {1, 2}, {0}, {"cell-2", "cell-3"}}, split{2, 1, {1, 2}, {0}, {"cell-2"}},
        split{2, 4, {1, 2, 3, 4, 5}, {0}, {"cell-2"}},
        split{5, 0, {2, 3, 4}, {0, 1}, {"cell-3", "cell-4", "cell-5"}},
        split{3, 4, {2, 3, 4, 5, 6}, {0, 1}, {"cell-3"}}}) {
    CAPTURE(plan.replicas);
    CAPTURE(plan.callers);
    const auto outcome = testing::simulate(2, [plan](simulation& sim) {
      add_cells(sim, plan.replicas, plan.callers);
      sim.partition(plan.larger, plan.smaller);
      sim.wait(30s);
      check_directory_is_stable(sim);
      sim.check(find_owners(sim, plan.larger.back()) == plan.owners, "the larger side serves all keys");
      sim.check(sim.log("cell-1").find("which is running and keeps its actors") != std::string::npos,
                "the smaller side logs the cause");
      heal_and_check(sim, plan.replicas);
    });
    CHECK_MESSAGE(outcome, outcome);
  }
}

TEST_CASE("ownership: one side of an even partition keeps all actors until it crashes" *
          doctest::test_suite("slow")) {
  const auto outcome = testing::simulate(3, [](simulation& sim) {
    add_cells(sim, 4);
    sim.partition({0, 1}, {2, 3});
    sim.wait(30s);
    check_directory_is_stable(sim);
    const std::size_t winner = sim[0].client<cells::Cell>().get(1).timeout(1s).result().wait() ? 0 : 2;
    sim.check(find_owners(sim, winner).size() == 2, "one side serves all keys");
    sim.kill(winner), sim.kill(winner + 1);
    sim.wait(9s);
    sim.check(find_owners(sim, 2 - winner).size() == 2, "the other side takes over");
  });
  CHECK_MESSAGE(outcome, outcome);
}

TEST_CASE("ownership: a replica that receives nothing takes no shards from the others" *
          doctest::test_suite("slow")) {
  const auto outcome = testing::simulate(2, [](simulation& sim) {
    add_cells(sim, 5);
    for (std::size_t other = 1; other < 5; ++other) sim.cut(other, 0);
    sim.wait(30s);
    check_directory_is_stable(sim);
    sim.check(find_owners(sim, 1).size() == 4, "the others serve all keys");
    heal_and_check(sim, 5);
  });
  CHECK_MESSAGE(outcome, outcome);
}

TEST_CASE("ownership: a replica that gossip reaches only indirectly hands off its actors" *
          doctest::test_suite("slow")) {
  const auto outcome = testing::simulate(2, [](simulation& sim) {
    add_cells(sim, 4, 3);
    for (const std::size_t other : {1u, 2u, 3u, 4u}) sim.cut(other, 0);
    sim.check(find_owners(sim, 4, 40s).size() == 3, "the others serve all keys");
    sim.wait(20s);
    check_directory_is_stable(sim);
    sim.check(sim.log("cell-1").find("cannot connect to this node") != std::string::npos,
              "it logs the cause");
    heal_and_check(sim, 4);
  });
  CHECK_MESSAGE(outcome, outcome);
}

TEST_CASE("ownership: slow nodes and one broken link move no shards" * doctest::test_suite("slow")) {
  const auto outcome = testing::simulate(2, [](simulation& sim) {
    add_cells(sim, 5, 1);
    const auto version = directory_version(sim);
    for (std::size_t index = 0; index < 5; ++index) sim.slow_down(index, 2ms);
    for (int i = 0; i < 30; ++i, sim.wait(1s)) find_owners(sim, 5, 10s);
    sim.check(directory_version(sim) == version, "slow nodes do not change the directory");
    sim.partition({0}, {1});
    for (int i = 0; i < 60; ++i) (void)sim[0].client<cells::Cell>().get(i).timeout(2s).result().wait();
    sim.check(find_owners(sim, 5, 10s).size() == 5, "all replicas keep their actors");
  });
  CHECK_MESSAGE(outcome, outcome);
}

TEST_CASE("no save of a virtual actor is lost under random faults" * doctest::test_suite("slow")) {
  CHECK(testing::simulate(5, [](testing::simulation& sim) {
    const auto cells = sim.host<test::cell>(4, testing::node_name);
    sim.start_faults();
    sim.run(4, [&](std::size_t user) -> task<> {
      std::uint64_t last = 0;
      std::set<std::uint64_t> unconfirmed;
      for (std::uint64_t value = 1; value <= 60; ++value) {
        co_await troupe::sleep(sim.random.below(500) * 1ms);
        const auto reply = co_await cells.swap(static_cast<std::int64_t>(user), value).result();
        if (!reply) {
          unconfirmed.insert(value);
          continue;
        }
        sim.check(*reply == last || unconfirmed.erase(*reply) == 1, "a swap returns the last saved value");
        last = value;
      }
    });
    sim.stop_faults();
    sim.check(sim.eventually([&] { return cells.get(0).result().wait(); }),
              "actors respond after the faults stop");
  }));
}

}  // namespace ownership
