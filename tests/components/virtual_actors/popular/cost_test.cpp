// Tests that an operation costs what it changes, however much its actor holds. It counts the bytes that pass
// between the nodes and the store.
#include <memory>

#include <troupe/detail/sanitizers.hpp>
#include <troupe/topics.troupe.hpp>

#include "puppet.hpp"

namespace popular {

namespace {

namespace storage = troupe::storage;

/// Counts what actors read and write. Of Troupe's own rows, it counts only the reads of the catalog.
class counting_store final : public storage::store {
 public:
  explicit counting_store(std::shared_ptr<storage::store> inner) : inner_(std::move(inner)) {}

  void load(storage::row query, storage::callback<storage::row> on_done) override {
    catalog_reads += query.service == "troupe/id" || query.service == "troupe/schema";
    inner_->load(std::move(query), [this, on_done](troupe::result<storage::row> row) {
      if (is_actor(*row)) bytes_read += row->bytes.size();
      on_done(std::move(row));
    });
  }
  void save(storage::row_update update, storage::callback<storage::save_result> on_done) override {
    if (is_actor(update.new_row)) {
      ++commits;
      bytes_written += update.new_row.bytes.size();
      rows_written += 1 + update.entries.size() + update.deletions.size();
      for (const auto& range : update.deletions) bytes_written += range.first.size() + range.end.size();
      for (const auto& entry : update.entries) bytes_written += entry.name.size() + entry.bytes.size();
    }
    inner_->save(std::move(update), std::move(on_done));
  }
  void read(storage::entry_query query, storage::callback<storage::entry_page> on_done) override {
    ++reads;
    inner_->read(std::move(query), [this, on_done](troupe::result<storage::entry_page> page) {
      for (const auto& entry : page->entries) bytes_read += entry.name.size() + entry.bytes.size();
      on_done(std::move(page));
    });
  }
  void scan(storage::scan_range range, storage::callback<std::vector<storage::row>> on_done) override {
    catalog_reads += range.service == "troupe/schema";
    inner_->scan(std::move(range), std::move(on_done));
  }
  void scan_due(storage::due_query query, storage::callback<storage::entry_page> on_done) override {
    inner_->scan_due(std::move(query), std::move(on_done));
  }

  std::uint64_t bytes_read = 0, bytes_written = 0, rows_written = 0, reads = 0, commits = 0,
                catalog_reads = 0;

 private:
  static bool is_actor(const storage::row& row) { return row.service.find('/') == std::string::npos; }

  std::shared_ptr<storage::store> inner_;
};

#if TROUPE_HAS_ASAN || TROUPE_HAS_TSAN
constexpr std::uint64_t many = 2000;
#else
constexpr std::uint64_t many = 100'000;
#endif

counting_store& count_traffic(simulation& sim) {
  const auto counting = std::make_shared<counting_store>(store_of(sim));
  store_of(sim) = counting;
  return *counting;
}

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
    cluster.script["send"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
      co_return self.send_message(ctx.client<Puppet>().run("shop", "", 0));
    };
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

TEST_CASE("a count loads no items, and a scan reads at most one page ahead") {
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

}  // namespace popular
