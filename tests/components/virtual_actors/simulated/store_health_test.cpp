// Tests how nodes react to a failing store, on whole nodes in a deterministic simulation. To try more random
// seeds, set TROUPE_SEEDS.
#include <map>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>

#include "components/virtual_actors/cell.hpp"
#include "virtual_actors/records/actor_record.hpp"
#include "virtual_actors/records/records.hpp"

using namespace troupe;

namespace {

using cell_client = client<cells::Cell>;
constexpr int cell_count = 30;

/// Runs `scenario` against three replicas whose shards have settled, with one instance each and with three.
void simulate_cells(std::uint64_t seeds, void (*scenario)(testing::simulation&, const cell_client&)) {
  for (const std::uint32_t instances : {1u, 3u}) {
    CAPTURE(instances);
    const service_config config{.instances = instances, .actors = {.rebalance_window = 200ms}};
    const auto outcome = testing::simulate(seeds, [scenario, config](testing::simulation& sim) {
      sim.add("cell", 3, [store = store_of(sim), config](node& host_node) {
        host_virtual<test::cell>(host_node, config, store, host_node.name());
      });
      sim.wait(4s);
      sim.check(sim.log().find("is not ready") == std::string::npos, "readiness does not flap at startup");
      scenario(sim, sim.client<cells::Cell>());
    });
    CHECK_MESSAGE(outcome, outcome);
  }
}

void set_cells(testing::simulation& sim, const cell_client& cells, std::uint64_t value,
               duration timeout = 20s) {
  sim.run(cell_count, [&](std::size_t key) -> task<> {
    const auto reply = co_await cells.set(static_cast<std::int64_t>(key), value).timeout(timeout).result();
    sim.check(reply, "a write succeeds, but: " + (reply ? "" : reply.error().explain()));
  });
}

/// Checks that all cells hold `value`, and returns the names of their owners.
std::set<std::string> read_cells(testing::simulation& sim, const cell_client& cells, std::uint64_t value) {
  std::set<std::string> owners;
  for (int key = 0; key < cell_count; ++key) {
    const auto reply = cells.get(key).result().wait();
    sim.check(reply.value().value == value, "a cell has the expected value");
    owners.insert(reply->node);
  }
  return owners;
}

ready_state cell_readiness(testing::simulation& sim, std::size_t index) {
  for (const auto& member : sim[index].members())
    for (const auto& service : member.services)
      if (member.name == sim.name(index) && service.name == "test.Cell") return service.readiness;
  return ready_state::starting;
}

std::size_t count_in_log(const testing::simulation& sim, const std::string& text,
                         const std::string& nodes = "*") {
  const auto log = sim.log(nodes);
  std::size_t count = 0;
  for (auto position = log.find(text); position != std::string::npos; position = log.find(text, position + 1))
    ++count;
  return count;
}

std::vector<storage::row> all_rows(testing::simulation& sim) {
  std::vector<storage::row> rows;
  store_of(sim)->scan({.limit = 1000}, [&](const auto& page) { rows = page.value(); });
  return rows;
}

std::uint64_t sum_of_versions(testing::simulation& sim, const std::string& service) {
  std::uint64_t sum = 0;
  for (const auto& row : all_rows(sim)) sum += row.service == service ? row.version : 0;
  return sum;
}

void restore_rows(testing::simulation& sim, const std::vector<storage::row>& backup) {
  for (const auto& row : all_rows(sim))
    store_of(sim)->save({{row.service, row.key}, row.version}, [](const auto&) {});
  for (const auto& row : backup) store_of(sim)->save({row, 0}, [](const auto&) {});
}

void check_one_rollback(testing::simulation& sim) {
  for (std::size_t index = 0; index < sim.size(); ++index)
    sim.check(count_in_log(sim, "has lost data", sim.name(index)) == 1, "each node logs the loss once");
}

}  // namespace

TEST_CASE("store health: a replica that is cut off from the store gives up its shards until it recovers" *
          doctest::test_suite("slow")) {
  simulate_cells(1, [](testing::simulation& sim, const cell_client& cells) {
    set_cells(sim, cells, 1);
    sim.impair_store(0, {.is_down = true});
    set_cells(sim, cells, 2, 8s);
    sim.check(read_cells(sim, cells, 2) == std::set<std::string>{"cell-2", "cell-3"}, "the others take over");
    sim.check(cell_readiness(sim, 0) == ready_state::not_ready, "the replica is not ready");
    sim.impair_store(0, {});
    sim.wait(7s);
    sim.check(read_cells(sim, cells, 2).size() == 3, "the replica takes shards again");
    sim.check(cell_readiness(sim, 0) == ready_state::ready, "the replica is ready again");

    sim.impair_store(1, {.is_down = true});
    sim.wait(4s);
    const auto drain_started = sim.now();
    sim.drain(1);
    sim.check(sim.now() - drain_started < 3s, "a shutdown does not wait for a handoff that cannot happen");
  });
}

TEST_CASE("store health: a replica whose store is slower than its lease gives up its shards") {
  simulate_cells(1, [](testing::simulation& sim, const cell_client& cells) {
    set_cells(sim, cells, 1);
    sim.impair_store(0, {.delay = 1100ms});
    sim.wait(10s);
    set_cells(sim, cells, 2);
    sim.check(read_cells(sim, cells, 2) == std::set<std::string>{"cell-2", "cell-3"}, "the others take over");
    sim.check(sim.log().find("longer than hosting.actors.lease") != std::string::npos, "the cause is logged");
  });
}

TEST_CASE("store health: a new replica that can only read is never ready and gets no shards") {
  simulate_cells(1, [](testing::simulation& sim, const cell_client& cells) {
    struct read_only_store final : storage::store {
      explicit read_only_store(std::shared_ptr<storage::store> backend) : rows(std::move(backend)) {}
      void load(storage::row query, storage::callback<storage::row> on_done) override {
        rows->load(query, on_done);
      }
      void save(storage::row_update, storage::callback<storage::save_result> on_done) override {
        on_done(error{code::unavailable, "permission denied"});
      }
      void read(storage::entry_query query, storage::callback<storage::entry_page> on_done) override {
        rows->read(query, on_done);
      }
      void scan_due(storage::due_query query, storage::callback<storage::entry_page> on_done) override {
        rows->scan_due(query, on_done);
      }
      void scan(storage::scan_range range, storage::callback<std::vector<storage::row>> on_done) override {
        rows->scan(range, on_done);
      }
      std::shared_ptr<storage::store> rows;
    };
    sim.impair(0, 1, {.delay = 1ms});  // makes `add` return without waiting for the node to start
    sim.add("reader", 1, [store = std::make_shared<read_only_store>(store_of(sim))](node& host_node) {
      host_virtual<test::cell>(host_node, store, host_node.name());
    });
    sim.wait(8s);
    sim.check(cell_readiness(sim, 3) == ready_state::starting, "the replica is not ready");
    sim.check(count_in_log(sim, "permission denied", "reader-1") > 0, "its log has the store's message");
    sim.check(!read_cells(sim, cells, 0).contains("reader-1"), "it owns no actors");
  });
}

TEST_CASE("store health: calls outlast an outage of the whole store, and no shard moves" *
          doctest::test_suite("slow")) {
  simulate_cells(1, [](testing::simulation& sim, const cell_client& cells) {
    const auto directory_version = sum_of_versions(sim, "test.Cell/directory");
    for (const duration outage : {500ms, 2500ms, 8000ms}) {
      // In the middle outage, reads still succeed and only writes report errors.
      sim.impair_whole_store({.lost_reply_percent = 100, .is_down = outage != 2500ms});
      const auto recovery = sim.now() + outage;
      sim.run(cell_count + 1, [&](std::size_t user) -> task<> {
        if (user == cell_count) {
          co_await troupe::sleep(outage);
          co_return sim.impair_whole_store({});
        }
        const auto reply = co_await cells.set(static_cast<std::int64_t>(user), 1).result();
        sim.check(reply, "a write succeeds, but: " + (reply ? "" : reply.error().explain()));
      });
      sim.check(sim.now() < recovery + 1500ms, "the calls finish soon after the recovery");
      sim.wait(4s);
    }
    sim.check(sum_of_versions(sim, "test.Cell/directory") == directory_version, "no shard has moved");
  });
}

TEST_CASE("store health: an error names the store but does not quote it") {
  simulate_cells(1, [](testing::simulation& sim, const cell_client& cells) {
    set_cells(sim, cells, 1);
    sim.impair_whole_store({.is_down = true});
    for (int i = 0; i < 3; ++i) {  // before and after the replicas stop being ready
      const auto reply = cells.set(1, 2).timeout(2s).result().wait();
      sim.check(reply.error().message.find("the actor store is unavailable") != std::string::npos,
                "the error names the store: " + reply.error().explain());
      sim.check(reply.error().explain().find("simulated outage") == std::string::npos,
                "it hides the details");
    }
    sim.check(count_in_log(sim, "simulated outage") > 0, "the log has the details");
  });
}

TEST_CASE("store health: an idle replica writes once per second, and new replicas reuse old rows") {
  simulate_cells(1, [](testing::simulation& sim, const cell_client&) {
    const auto heartbeats = sum_of_versions(sim, "test.Cell/heartbeat");
    const auto others = [&] {
      return sum_of_versions(sim, "test.Cell/directory") + sum_of_versions(sim, "troupe/cluster");
    };
    sim.wait(2s);
    const auto others_before = others();
    sim.wait(18s);
    sim.check(sum_of_versions(sim, "test.Cell/heartbeat") - heartbeats <= 3 * 21, "heartbeats are bounded");
    sim.check(others() == others_before, "nothing else is written");
    const auto row_count = all_rows(sim).size();
    for (std::size_t index = 0; index < 3; ++index) {
      sim.drain(index);
      sim.add("new", 1, [store = store_of(sim)](node& host_node) {
        host_virtual<test::cell>(host_node, store, host_node.name());
      });
    }
    sim.check(all_rows(sim).size() == row_count, "departed replicas leave no rows behind");
  });
}

TEST_CASE("store health: the death of members that host no actors does not stop the actors" *
          doctest::test_suite("slow")) {
  simulate_cells(1, [](testing::simulation& sim, const cell_client& cells) {
    const auto bystanders = sim.add("other", 8, [](node&) {});
    sim.wait(1s);
    for (const auto index : bystanders) sim.kill(index);
    for (std::uint64_t value = 1; value <= 12; ++value, sim.wait(1s)) set_cells(sim, cells, value, 500ms);
  });
}

TEST_CASE("store health: all nodes notice a restore and drop their actors") {
  simulate_cells(1, [](testing::simulation& sim, const cell_client& cells) {
    set_cells(sim, cells, 1);
    const auto backup = all_rows(sim);
    set_cells(sim, cells, 2);
    // Restore right after the next heartbeat. A replica that has lost none must learn of the loss from
    // another.
    const auto heartbeats = sum_of_versions(sim, "test.Cell/heartbeat");
    sim.check(sim.eventually([&] { return sum_of_versions(sim, "test.Cell/heartbeat") > heartbeats; }),
              "a heartbeat");
    restore_rows(sim, backup);
    sim.wait(2s);
    read_cells(sim, cells, 1);
    set_cells(sim, cells, 3);
    sim.wait(3s);
    check_one_rollback(sim);
  });
}

TEST_CASE("store health: nodes recover from a restore without a directory and with terms from the future") {
  simulate_cells(1, [](testing::simulation& sim, const cell_client& cells) {
    set_cells(sim, cells, 1);
    auto backup = all_rows(sim);
    std::erase_if(backup, [](const auto& row) {
      return virtual_actors::is_internal_service(row.service) &&
             row.service != virtual_actors::store_id_service;
    });
    for (auto& row : backup) {  // as if the backup came from a cluster whose clocks are an hour ahead
      if (row.service == virtual_actors::store_id_service) continue;
      auto record = virtual_actors::actor_record::parse(row.bytes).value();
      record.term += to_micros(1h);
      row.bytes = record.serialize();
    }
    set_cells(sim, cells, 2);
    restore_rows(sim, backup);
    sim.wait(500ms);
    sim.check(read_cells(sim, cells, 1).size() == 3, "all replicas serve the restored state");
    set_cells(sim, cells, 3);
    check_one_rollback(sim);
  });
}

TEST_CASE("store health: nodes do not serve empty actors after their store has been wiped" *
          doctest::test_suite("slow")) {
  simulate_cells(1, [](testing::simulation& sim, const cell_client& cells) {
    set_cells(sim, cells, 1);
    restore_rows(sim, {});
    sim.wait(2s);
    for (int key = 0; key < cell_count; ++key)
      sim.check(!cells.get(key).timeout(500ms).result().wait(), "a read fails");
    for (std::size_t index = 0; index < sim.size(); ++index) {
      sim.check(count_in_log(sim, "the actor store is empty", sim.name(index)) > 0,
                "each node logs the cause");
      sim.check(cell_readiness(sim, index) == ready_state::not_ready, "no node is ready");
    }
    CHECK_THROWS_WITH_AS(sim.restart(0), doctest::Contains("all replicas must use the same store"),
                         start_error);
  });
}

TEST_CASE("store health: random faults raise no false alarm, and all keys recover" *
          doctest::test_suite("slow")) {
  simulate_cells(3, [](testing::simulation& sim, const cell_client& cells) {
    sim.start_faults({.mean_interval = 1s});
    for (std::uint64_t round = 0; round < 40; ++round, sim.wait(500ms))
      (void)cells.set(sim.random.below(cell_count), round).timeout(500ms).result().wait();
    sim.stop_faults();
    set_cells(sim, cells, 100);
    read_cells(sim, cells, 100);
    sim.check(count_in_log(sim, "has lost data") == 0, "no rollback is reported");
    sim.check(count_in_log(sim, "two clusters") == 0, "no other cluster is reported");
  });
}

TEST_CASE("store health: a save whose reply is lost is still committed") {
  simulate_cells(1, [](testing::simulation& sim, const cell_client& cells) {
    set_cells(sim, cells, 1);
    sim.impair_whole_store({.delay = 20ms, .lost_reply_percent = 100});
    // This call times out before a retry could overtake its commit.
    sim.check(!cells.swap(2, 7).timeout(15ms).result().wait(), "the first call times out");
    // A retry gets the committed result if it arrives before the replica notices that the store is failing.
    const auto swapped = cells.swap(1, 7).timeout(3s).result().wait();
    sim.check(count_in_log(sim, "simulated loss of a commit's reply") > 0, "a reply was lost");
    sim.check(swapped ? *swapped == 1 : swapped.error().may_have_executed,
              "the caller gets the first attempt's result, or learns that the outcome is unknown");
    sim.wait(3s);
    sim.impair_whole_store({});
    const auto first = cells.get(2).result().wait(), second = cells.get(1).result().wait();
    sim.check(first.value().value == 7, "the write took effect");
    sim.check(!swapped || second.value().value == 7, "a confirmed write took effect");
  });
}
