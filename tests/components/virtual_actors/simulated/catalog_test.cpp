// Tests which releases and stores may host stored actors, on whole nodes in virtual time.
#include <cstdint>
#include <memory>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>

#include "shelves.troupe.hpp"
#include "virtual_actors/records/entries.hpp"
#include "virtual_actors/records/records.hpp"

namespace shelves {

using namespace troupe;
using testing::simulation;

/// Adds `pages` to both the state and an item, and checks that they agree.
template <class State>
task<std::int64_t> add_pages(state<State>& saved, state_map<std::string, Book>& books, std::int64_t pages) {
  Book& book = co_await books.edit("atlas");
  CHECK(book.pages == saved->total);
  co_return saved.edit()->total = book.pages += pages;
}

struct original : OriginalService {
  task<std::int64_t> add(context&, std::int64_t pages) override { return add_pages(state_, books_, pages); }
};

struct extended : ExtendedService {
  task<std::int64_t> add(context&, std::int64_t pages) override { return add_pages(state_, volumes_, pages); }
};

/// As if `Original` had been renamed to `Extended` in its file.
struct renamed_interface final : extended {
  static auto troupe_declaration() {
    auto declaration = extended::troupe_declaration();
    std::erase(declaration.file_interfaces, original::descriptor().id);
    return declaration;
  }
};

struct changed_field final : ChangedFieldService {};
struct changed_item final : ChangedItemService {};

/// Starts with one replica of `original`, whose actor "a" has 5 pages.
struct deployment {
  static constexpr std::size_t caller_count = 2;

  explicit deployment(simulation& owner) : sim(owner), store(store_of(owner)) {
    sim.add("caller", caller_count, [](node&) {});
    sim.impair(0, 1, {.delay = 1ms});  // makes `sim.add` return without waiting for the node to start
    start<original>();
    CHECK(add(5) == 5);
  }

  template <class Actor>
  void start(auto... arguments) {
    sim.add("shelf", 1, [own_config = config, own_store = store, arguments...](node& host) {
      host_virtual<Actor>(host, own_config, own_store, arguments...);
    });
    sim.wait(8s);
  }
  /// Stops all replicas, and starts one of `Actor`.
  template <class Actor>
  void replace(auto... arguments) {
    for (auto index = caller_count; index < sim.size(); ++index)
      if (sim.is_running(index)) sim.drain(index);
    start<Actor>(arguments...);
  }
  template <class Interface = Original>
  std::int64_t add(std::int64_t pages, const std::string& key = "a") {
    return sim[0].client<Interface>(config.name).add(key, pages).wait();
  }
  /// Checks that the newest replica has logged `reason`, and has not become ready.
  void check_refused(const std::string& reason) {
    const auto& name = sim.name(sim.size() - 1);
    sim.check(sim.log(name).find(reason) != std::string::npos, "the replica logs: " + reason);
    for (const auto& member : sim[0].members())
      for (const auto& service : member.services)
        if (member.name == name && service.name == config.name)
          sim.check(service.readiness == ready_state::starting, "the replica has never been ready");
  }

  simulation& sim;
  std::shared_ptr<storage::store> store;
  service_config config{.name = "shelves.Shelf"};
};

void simulate_deployment(void (*scenario)(deployment&)) {
  const auto outcome = testing::simulate(2, [scenario](simulation& sim) {
    deployment cluster(sim);
    scenario(cluster);
  });
  CHECK_MESSAGE(outcome, outcome);
}

// --- Schemas -------------------------------------------------------------------------------------------

TEST_CASE("catalog: a release that changes a stored type is rejected, and the error names the field") {
  simulate_deployment([](deployment& cluster) {
    cluster.start<changed_field>();
    cluster.check_refused("State.total: ");
    CHECK(cluster.add(1) == 6);
    cluster.replace<changed_item>();
    cluster.check_refused("Book.pages: ");
    cluster.replace<original>();
    CHECK(cluster.add(1) == 7);
  });
}

TEST_CASE("catalog: a new field and a renamed collection keep the data, and can be rolled back") {
  simulate_deployment([](deployment& cluster) {
    cluster.replace<extended>();
    CHECK(cluster.add<Extended>(1) == 6);
    cluster.replace<original>();
    CHECK(cluster.add(1) == 7);
  });
}

TEST_CASE("catalog: a renamed service is rejected unless it has separate data") {
  simulate_deployment([](deployment& cluster) {
    cluster.config.name = "shelves.Rack";
    cluster.replace<original>();
    cluster.check_refused("under the name shelves.Shelf");
    cluster.replace<renamed_interface>();
    cluster.check_refused("under the name shelves.Shelf");
    cluster.config.actors.has_separate_data = true;
    cluster.replace<original>();
    CHECK(cluster.add(1) == 1);
    cluster.config = {.name = "shelves.Neighbor"};
    cluster.start<extended>();
    CHECK(cluster.add<Extended>(1) == 1);  // a second interface in the same file is not a rename
  });
}

// --- Which store it is ---------------------------------------------------------------------------------

TEST_CASE("catalog: replicas with another store neither disturb nor replace the running one" *
          doctest::test_suite("slow")) {
  simulate_deployment([](deployment& cluster) {
    cluster.store = open_store("memory");
    for (int i = 1; i <= 3; ++i) {  // only the first finds the store empty
      cluster.start<original>();
      cluster.check_refused("all replicas must use the same store");
      for (int key = 0; key < 20; ++key) CHECK(cluster.add(1, std::to_string(key)) == i);
    }
    cluster.sim.drain(deployment::caller_count);
    cluster.sim.wait(20s);
    CHECK_THROWS_AS(cluster.add(1), call_failed);
  });
}

std::shared_ptr<storage::store> copy_of(storage::store& source) {
  auto copy = open_store("memory");
  source.scan({.limit = 1000}, [&](const auto& rows) {
    for (const auto& row : rows.value()) copy->save({row, 0}, [](const auto&) {});
  });
  return copy;
}

TEST_CASE("catalog: a replica with a copy of the running one's store is refused") {
  simulate_deployment([](deployment& cluster) {
    const auto real_store = std::exchange(cluster.store, copy_of(*cluster.store));
    cluster.start<original>();
    cluster.check_refused("all replicas must use the same store");
    CHECK(cluster.add(1) == 6);
    cluster.store = real_store;
    cluster.start<original>();
    cluster.sim.drain(deployment::caller_count);
    CHECK(cluster.add(1) == 7);
  });
}

/// Like a DNS name or a connection pooler, which can be pointed at another database.
struct store_alias final : storage::store {
  void load(storage::row query, storage::callback<storage::row> on_done) override {
    target->load(std::move(query), std::move(on_done));
  }
  void save(storage::row_update update, storage::callback<storage::save_result> on_done) override {
    target->save(std::move(update), std::move(on_done));
  }
  void read(storage::entry_query query, storage::callback<storage::entry_page> on_done) override {
    target->read(std::move(query), std::move(on_done));
  }
  void scan(storage::scan_range range, storage::callback<std::vector<storage::row>> on_done) override {
    target->scan(std::move(range), std::move(on_done));
  }
  void scan_due(storage::due_query query, storage::callback<storage::entry_page> on_done) override {
    target->scan_due(std::move(query), std::move(on_done));
  }

  std::shared_ptr<storage::store> target;
};

TEST_CASE("catalog: running replicas that reconnect to a stale copy stop, although they are the majority") {
  simulate_deployment([](deployment& cluster) {
    const auto alias = std::make_shared<store_alias>();
    alias->target = std::exchange(cluster.store, alias);
    cluster.start<original>(), cluster.start<original>();
    const auto copy = copy_of(*alias);
    for (int key = 0; key < 20; ++key) cluster.add(1, std::to_string(key));
    cluster.sim.wait(2s + cluster.sim.random.below(9) * 1s);
    alias->target = copy;
    cluster.sim.wait(30s);
    for (int key = 0; key < 20; ++key) CHECK(cluster.add(1, std::to_string(key)) == 2);
  });
}

TEST_CASE("catalog: the option store_id rejects another store although no other replica is running") {
  simulate_deployment([](deployment& cluster) {
    std::string id;
    cluster.store->load({virtual_actors::store_id_service}, [&](const auto& row) {
      id = to_hex(virtual_actors::decode_number(row.value().bytes));
    });
    cluster.config.actors.store_id = "0123456789abcdef";
    cluster.replace<original>();
    cluster.check_refused("has the id " + id);
    cluster.config.actors.store_id = id;
    cluster.replace<original>();
    CHECK(cluster.add(1) == 6);
    cluster.store = open_store("memory");
    cluster.replace<original>();
    cluster.check_refused("the actor store is empty");
  });
}

}  // namespace shelves
