// Tests that an operation costs what it changes, however much its actor holds. It counts the bytes that pass
// between the nodes and the store.
#include <troupe/detail/sanitizers.hpp>
#include <troupe/topics.troupe.hpp>

#include "counting_store.hpp"

namespace popular {

namespace {

#if TROUPE_HAS_ASAN || TROUPE_HAS_TSAN
constexpr std::uint64_t many = 2000;
#else
constexpr std::uint64_t many = 100'000;
#endif

/// Runs `operation` with the numbers up to 10 and then up to `many`, and compares what further operations
/// cost at these two sizes. Then checks that activating the actor reads little.
void check_flat(simulation& sim, counting_store& store, const auto& operation) {
  constexpr std::uint64_t sample = 20;
  std::uint64_t next = 0;
  const auto run_until = [&](std::uint64_t end, std::size_t in_flight) {
    sim.run(in_flight, [&](std::size_t) -> task<> {
      while (next < end) {
        const auto reply = co_await operation(next++).result();
        sim.check(reply, reply ? "" : reply.error().explain());
      }
    });
  };
  const auto cost_at = [&](std::uint64_t size) {
    run_until(size, size > 100 ? 32 : 1);
    sim.wait(5s);
    store.bytes_written = 0;
    for (std::uint64_t i = 0; i < sample; ++i, sim.wait(10ms)) run_until(next + 1, 1);
    return store.bytes_written / sample;
  };
  const auto small = cost_at(10), large = cost_at(many);
  sim.check(large <= 2 * small,
            "an operation writes " + std::to_string(large) + " bytes, and at first " + std::to_string(small));
  sim.kill(0);
  store.bytes_read = 0;
  sim.restart(0);
  run_until(next + 1, 1);
  sim.wait(3s);
  sim.check(store.bytes_read < 4096,
            "activating the actor reads " + std::to_string(store.bytes_read) + " bytes");
}

void check_step_is_flat(const puppet_script::mapped_type& step) {
  simulate(1, [&](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 1);
    cluster.script["step"] = step;
    check_flat(sim, store, [&](std::uint64_t number) { return cluster.stub().run("hot", "step", number); });
  });
}

}  // namespace

TEST_CASE("the cost of an operation does not grow with the items of a map" * doctest::test_suite("slow")) {
  check_step_is_flat([](puppet& self, context&, std::uint64_t number) -> task<> {
    const auto item = co_await self.items_.edit(number);
    ++item->count;
  });
}

TEST_CASE("the cost of an operation does not grow with the reminders" * doctest::test_suite("slow")) {
  check_step_is_flat([](puppet& self, context&, std::uint64_t number) -> task<> {
    co_return self.set_reminder(std::to_string(number), {.delay = 24h});
  });
}

TEST_CASE("the cost of an operation does not grow with the idempotency keys" * doctest::test_suite("slow")) {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 1);
    check_flat(sim, store, [&](std::uint64_t number) {
      return cluster.stub()
          .run("hot", "", 0)
          .as_user(troupe::end_user("ann"))
          .metadata("idempotency-key", std::to_string(number));
    });
  });
}

TEST_CASE("the cost of an operation does not grow with the senders" * doctest::test_suite("slow")) {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 1);
    check_flat(sim, store,
               [&](std::uint64_t number) { return cluster.stub().run(std::to_string(number), "send", 0); });
    sim.check(cluster.count_of("shop") == many + 21, "all messages arrive");
  });
}

TEST_CASE("the cost of an operation does not grow with the retained messages of a topic" *
          doctest::test_suite("slow")) {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    sim.add("host", 1, [shared = store_of(sim)](troupe::node& node) { troupe::host_topics(node, shared); });
    const std::string text(200, 'x');
    check_flat(sim, store,
               [&](std::uint64_t) { return sim.client<troupe::topics::Topic>().publish("news", text); });
  });
}

TEST_CASE(
    "erased items are not read, a repeated commit writes only new items, and a deletion takes small steps") {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 1);
    cluster.script["fill"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      for (std::uint64_t i = 1; i <= 10'000; ++i) {
        self.items_.put(i, {});
        if (i % 1000 == 0) co_await self.state_.commit();
      }
    };
    cluster.script["list"] = [&sim](puppet& self, context&, std::uint64_t expected) -> task<> {
      if (expected != 0) self.items_.erase(0, expected);
      const auto page = co_await self.items_.list(1);
      sim.check(expected == 0 ? page.empty() : page.at(0).key == expected, "the lowest key is listed");
    };
    cluster.script["delete"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      co_return self.delete_actor();
    };
    cluster.run("big", "fill");
    sim.check(store.rows_written < 10'100, "each item is written once");
    cluster.run("big", "list", 1000);
    sim.check(store.reads == 2, "after one erased item, the read skips the rest of the range");
    cluster.run("big", "delete");
    store.commits = 0;
    cluster.run("big", "list", 0);
    sim.check(store.commits >= 4, "the items are removed in several commits, before the actor is used again");
  });
}

TEST_CASE("a simple actor writes one row for a turn and reads no entry, and an idle one does nothing" *
          doctest::test_suite("slow")) {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 1);
    for (int i = 0; i < 50; ++i) cluster.run("simple", "");
    sim.wait(10min);
    sim.check(store.rows_written == 50 && store.reads == 0, "only the head row is written");
  });
}

TEST_CASE("a count loads no items, and a scan reads at most one page ahead" * doctest::test_suite("slow")) {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 1);
    cluster.script["fill"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      for (std::uint64_t key = 0; key < 20'000; ++key) self.items_.put(key, {});
      for (int key = 0; key < 60; ++key) self.notes_.put(key, std::string(100'000, 'x'));
      co_return;
    };
    cluster.script["scan"] = [&store](puppet& self, context&, std::uint64_t) -> task<> {
      auto items = self.items_.scan();
      while (const auto item = co_await items.next()) CHECK(std::exchange(store.bytes_read, 0) < 1024 * 50);
      auto notes = self.notes_.scan();
      while (const auto note = co_await notes.next()) CHECK(std::exchange(store.bytes_read, 0) < 1'200'000);
    };
    cluster.run("big", "fill");
    CHECK(cluster.stub().countItems("big").wait() == 20'000);
    CHECK(store.bytes_read < 100);
    cluster.run("big", "scan");
    CHECK(store.reads < 40);
  });
}

TEST_CASE("a node reads the store's id and schemas only when it starts") {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 2);
    CHECK(std::exchange(store.catalog_reads, 0) > 0);
    cluster.run("simple", "");
    sim.wait(1min);
    CHECK(store.catalog_reads == 0);
  });
}

TEST_CASE("clearing a map and dropping a log delete no item in their commit, and the items go later") {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 1);
    cluster.script["fill"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      for (int i = 0; i < 10'000; ++i) self.items_.put(self.history_.append({}), {});
      co_return;
    };
    cluster.script["clear"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      self.items_.clear();
      self.items_.put(7, {});
      co_return self.history_.drop_before(10'000);
    };
    cluster.run("big", "fill");
    store.hold_next_commit("big");
    cluster.stub().run("big", "clear", 0).then([](const auto&) {});
    sim.wait(100ms);
    CHECK((store.held.update.deletions.empty() && store.held.update.entries.size() <= 2));
    store.commits = 0;
    store.release_held();
    CHECK(cluster.stub().countItems("big").wait() == 1);
    sim.wait(2s);
    CHECK(store.commits >= 3);
    store.read({.range = {"popular.Puppet", "big", "v", "w"}},
               [](const auto& page) { CHECK(page->entries.size() == 2); });
  });
}

TEST_CASE("the retries after a lost commit or a failover share commits" * doctest::test_suite("slow")) {
  for (const int kills : {0, 1, 3})
    simulate(1, [kills](simulation& sim) {
      CAPTURE(kills);
      auto& store = count_traffic(sim);
      const puppet_cluster cluster(sim, 1);
      for (int earlier = 1; earlier < kills; ++earlier) sim.kill(0), sim.restart(0), sim.wait(3s);
      cluster.run("hot", "");
      sim.impair_whole_store({.delay = 50ms});
      store.hold_next_commit("hot");
      auto& succeeded = sim.make_fixture<int>(0);
      for (std::uint64_t i = 0; i < 200; ++i)
        cluster.stub().run("hot", "", i).then([&](const auto& reply) {
          succeeded += static_cast<bool>(reply);
        });
      sim.wait(100ms);
      store.commits = 0;
      kills == 0 ? store.held.fail() : (sim.kill(0), sim.restart(0));
      CHECK(sim.eventually([&] { return succeeded == 200; }, 5s));
      CHECK(store.commits <= 20);
      CHECK(cluster.count_of("hot") == 201);
    });
}

TEST_CASE("reads write nothing after graceful restarts, and once for each actor after a kill" *
          doctest::test_suite("slow")) {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 2);
    const auto commits_of_reads = [&](int keys) {
      store.commits = 0;
      for (int key = 0; key < keys; ++key) cluster.count_of(std::to_string(key));
      return store.commits;
    };
    for (int key = 0; key < 20; ++key) cluster.run(std::to_string(key), "");
    sim.restart(0), sim.drain(1);
    CHECK(commits_of_reads(40) == 0);
    sim.kill(0), sim.restart(0);
    CHECK(commits_of_reads(20) == 20);
    sim.restart(0);
    CHECK(commits_of_reads(20) == 0);
    sim.wait(5min);  // until then, keys without a row are written too
    CHECK(commits_of_reads(40) == 0);
  });
}

TEST_CASE("a storm of reminders costs one commit each, and keeps few store operations in flight" *
          doctest::test_suite("slow")) {
  constexpr std::uint64_t actors = 1500;
  for (const troupe::duration idle_timeout : {1s, 60s})
    simulate(1, [&](simulation& sim) {
      auto& store = count_traffic(sim);
      const puppet_cluster cluster(sim, 1, {.actors = {.idle_timeout = idle_timeout}});
      const auto due = sim.now() + 20s;
      auto& fired = sim.make_fixture<std::uint64_t>(0u);
      cluster.script["set"] = [&sim, due](puppet& self, context&, std::uint64_t) -> task<> {
        co_return self.set_reminder("storm", {.delay = due - sim.now()});
      };
      cluster.script["reminder"] = [&fired](puppet&, context&, std::uint64_t) -> task<> {
        co_return void(++fired);
      };
      for (std::uint64_t key = 0; key < actors; ++key) cluster.run(std::to_string(key), "set");
      sim.impair_whole_store({.delay = 50ms});
      store.commits = 0;
      sim.wait(due + 3s - sim.now());
      CHECK(fired == actors);
      CHECK(store.commits == actors);
      CHECK(store.max_in_flight <= 256);
    });
}

TEST_CASE("an idle node scans rarely, also after work, a store outage and a kill") {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 1);
    const auto idle_scans = [&] {
      sim.wait(15s);
      store.scans = 0;
      sim.wait(30s);
      return store.scans;
    };
    constexpr std::uint64_t expected = 3 * 30s / 5s;  // for due entries, inboxes and held messages
    CHECK(idle_scans() <= expected);
    cluster.run("ann", "send");
    sim.impair_whole_store({.is_down = true});
    sim.wait(10s);
    sim.impair_whole_store({});
    CHECK(idle_scans() <= expected);
    sim.kill(0), sim.restart(0);
    CHECK(idle_scans() <= expected);
  });
}

}  // namespace popular
