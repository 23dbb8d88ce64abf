// Tests upgrades and rollbacks across `$Troupe.version`, on whole nodes in virtual time.
#include <algorithm>
#include <array>
#include <cstdint>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

#include <troupe/combinators.hpp>
#include <troupe/testing/virtual_actors.hpp>

#include "purses.troupe.hpp"
#include "virtual_actors/records/old_fields.hpp"

namespace purses {

using namespace troupe;
using testing::simulation;

struct migration_script {
  int runs = 0;
  bool fails = false, is_wrong = false, loops = false;
  bool adds_to_old_field = false;
  duration time_per_pocket{0};
};

/// The handlers of the release with the version `Version`, which has its amounts in a unit of its own.
template <class Service, std::uint32_t Version, bool KeepsOldFields = true>
struct purse : Service {
  explicit purse(migration_script* plan) : script(*plan) {}

  static std::int64_t read(const auto& value) {
    if constexpr (Version == 0) return value.cents;
    if constexpr (Version == 1) return value.mills / 10;
    if constexpr (Version == 2) return value.micros / 10'000;
  }
  static void write(auto& value, std::int64_t cents) {
    if constexpr (Version == 0) value.cents = cents;
    if constexpr (Version == 1) value.mills = 10 * cents;
    if constexpr (Version == 2) value.micros = 10'000 * cents;
  }
  static void write_old_fields(auto& value) {
    if constexpr (Version >= 2) value.mills = value.micros / 1000;
    if constexpr (Version >= 1) value.cents = value.mills / 10;
  }
  static void convert(auto& value, std::uint32_t stored_version) {
    if (stored_version < 1) value.mills = 10 * value.cents;
    if constexpr (Version >= 2) value.micros = 1000 * value.mills;
  }

  task<std::int64_t> add(context&, std::string name, std::int64_t cents, std::uint32_t padding) override {
    if (cents < 0) this->delete_actor();
    Pocket& pocket = co_await this->pockets_.edit(name);
    write(pocket, read(pocket) + cents);
    if (KeepsOldFields) write_old_fields(pocket);
    pocket.padding.resize(padding, '.');
    typename Service::State& total = this->state_.edit();
    if (script.adds_to_old_field) co_return total.cents += cents;
    write(total, read(total) + cents);
    co_return read(total);
  }
  task<std::int64_t> sum(context&) override {
    std::int64_t cents = 0;
    auto pockets = this->pockets_.scan();
    while (const auto pocket = co_await pockets.next()) cents += read(pocket->value);
    co_return cents;
  }

  task<> migrate(std::uint32_t stored_version) {
    ++script.runs;
    while (script.loops) co_await when_all(this->pockets_.list(1), sleep(100ms));
    auto pockets = this->pockets_.scan();
    while (const auto pocket = co_await pockets.next()) {
      Pocket& item = co_await this->pockets_.edit(pocket->key);
      convert(item, stored_version);
      if (script.is_wrong) write(item, 0);
      if (script.time_per_pocket > 0s) co_await sleep(script.time_per_pocket);
    }
    if (script.fails) throw std::runtime_error("not yet");
    convert(static_cast<typename Service::State&>(this->state_.edit()), stored_version);
    if (script.is_wrong) write(static_cast<typename Service::State&>(this->state_.edit()), 0);
  }

  migration_script& script;
};

template <class Service, std::uint32_t Version>
struct expanding final : purse<Service, Version> {
  using purse<Service, Version>::purse;
  task<> on_migrate(context&, std::uint32_t stored_version) override { return this->migrate(stored_version); }
  void update_old_fields(typename Service::State& state) const override { this->write_old_fields(state); }
};

struct contracted final : purse<OnlyMicrosService, 2, false> {
  using purse::purse;
  task<> on_migrate(context&, std::uint32_t stored_version) override { return migrate(stored_version); }
};

enum release : int { in_cents, in_mills, in_micros, only_micros };

/// Each replica runs the release in its slot of `releases` when it restarts.
struct deployment {
  deployment(simulation& owner, std::size_t replicas) : sim(owner) {
    for (std::size_t index = 0; index < replicas; ++index)
      sim.add("purse" + std::to_string(index), 1, [this, index, store = store_of(sim)](node& host) {
        const service_config config{.name = "purses.Purse", .actors = {.turn_timeout = 5s}};
        switch (releases.at(index)) {
          case in_cents:
            return host_virtual<purse<CentsService, 0>>(host, config, store, &script);
          case in_mills:
            return host_virtual<expanding<MillsService, 1>>(host, config, store, &script);
          case in_micros:
            return host_virtual<expanding<MicrosService, 2>>(host, config, store, &script);
          case only_micros:
            return host_virtual<contracted>(host, config, store, &script);
        }
      });
  }

  void deploy(std::size_t index, release next) {
    releases.at(index) = next;
    sim.restart(index);
  }
  std::int64_t add(const std::string& owner, std::int64_t cents) {
    return sim.client<Purse>().add(owner, "left", cents, 0).wait();
  }

  simulation& sim;
  std::array<release, 3> releases{};
  migration_script script;
};

void simulate_deployment(std::uint64_t seeds, std::size_t replicas,
                         void (*scenario)(simulation&, deployment&)) {
  const auto outcome = testing::simulate(
      seeds, [=](simulation& sim) { scenario(sim, sim.make_fixture<deployment>(sim, replicas)); });
  CHECK_MESSAGE(outcome, outcome);
}

TEST_CASE("migration: it runs again only for the actors that an older program has changed") {
  simulate_deployment(1, 1, [](simulation& sim, deployment& shop) {
    for (const auto* const owner : {"read", "changed", "deleted"}) shop.add(owner, 5);
    shop.add("deleted", -1);
    shop.deploy(0, in_micros);
    for (const auto* const owner : {"read", "changed"}) CHECK(shop.add(owner, 1) == 6);
    for (const auto* const owner : {"new", "deleted"}) CHECK(shop.add(owner, 1) == 1);
    CHECK(shop.script.runs == 2);
    shop.deploy(0, in_cents);
    CHECK(sim.client<Purse>().sum("read").wait() == 6);
    CHECK(shop.add("changed", 1) == 7);
    shop.deploy(0, in_micros);
    CHECK(shop.add("read", 1) == 7);
    CHECK(shop.add("changed", 1) == 8);
    CHECK(shop.script.runs == 3);
  });
}

TEST_CASE("migration: a failed one is retried, and does not prevent a rollback") {
  simulate_deployment(1, 1, [](simulation&, deployment& shop) {
    for (const auto* const owner : {"a", "b"}) shop.add(owner, 5);
    shop.deploy(0, in_mills);
    shop.script.fails = true;
    for (const auto* const owner : {"a", "b"}) CHECK_THROWS_AS(shop.add(owner, 1), call_failed);
    shop.script.fails = false;
    CHECK(shop.add("a", 1) == 6);
    shop.deploy(0, in_cents);
    CHECK(shop.add("b", 1) == 6);
  });
}

TEST_CASE("migration: a rollback undoes a wrong one for the actors that were only read") {
  simulate_deployment(1, 1, [](simulation& sim, deployment& shop) {
    shop.add("a", 5);
    shop.script.is_wrong = true;
    shop.deploy(0, in_mills);
    sim.client<Purse>().sum("a").wait();
    shop.deploy(0, in_cents);
    CHECK(shop.add("a", 1) == 6);
  });
}

TEST_CASE("migration: a corrected one repairs the actors that the wrong one has only read") {
  simulate_deployment(1, 1, [](simulation& sim, deployment& shop) {
    const auto owners = {"read in the rollback", "not loaded in the rollback"};
    for (const auto* const owner : owners) shop.add(owner, 5);
    shop.script.is_wrong = true;
    shop.deploy(0, in_mills);
    for (const auto* const owner : owners) CHECK(sim.client<Purse>().sum(owner).wait() == 0);
    shop.deploy(0, in_cents);
    CHECK(sim.client<Purse>().sum(*owners.begin()).wait() == 5);
    shop.script.is_wrong = false;
    shop.deploy(0, in_mills);
    for (const auto* const owner : owners) {
      CHECK(sim.client<Purse>().sum(owner).wait() == 5);
      CHECK(shop.add(owner, 1) == 6);
    }
  });
}

TEST_CASE("migration: it stops repeating for an unchanged actor once the old fields are given up") {
  simulate_deployment(1, 1, [](simulation& sim, deployment& shop) {
    shop.add("a", 5);
    for (const auto next : {in_micros, only_micros, only_micros}) {
      shop.deploy(0, next);
      CHECK(sim.client<Purse>().sum("a").wait() == 5);
    }
    CHECK(shop.script.runs == 2);
  });
}

TEST_CASE("migration: a turn that still writes an old field fails, and the error names the field") {
  simulate_deployment(1, 1, [](simulation& sim, deployment& shop) {
    shop.add("a", 5);
    shop.deploy(0, in_mills);
    shop.script.adds_to_old_field = true;
    CHECK_THROWS_WITH_AS(shop.add("a", 1), doctest::Contains("the field 'cents'"), call_failed);
    CHECK(sim.log().find("the field 'cents'") != std::string::npos);
    shop.script.adds_to_old_field = false;
    CHECK(sim.client<Purse>().sum("a").wait() == 5);
    CHECK(shop.add("a", 1) == 6);
  });
}

TEST_CASE(
    "migration: only a field that both the handler and update_old_fields change counts as overwritten") {
  const auto find = [](const Ledger& before, const Ledger& written, const Ledger& updated) {
    const auto encode = [](const Ledger& value) {
      return virtual_actors::flat_struct::written_by([&](auto target) { detail::write_item(target, value); });
    };
    return virtual_actors::find_overwritten_field(capnp::Schema::from<Ledger::Reader::Reads>(),
                                                  encode(before), encode(written), encode(updated));
  };
  CHECK(find({.main = {.cents = 1}}, {.main = {.cents = 2}}, {.main = {.cents = 1}}) == "main.cents");
  CHECK(find({}, {.notes = {"a"}}, {}) == "notes");
  CHECK(find({}, {.others = {{.cents = 1}}}, {}) == "others");
  CHECK(find({}, {.main = {.mills = 10}}, {.main = {.cents = 1, .mills = 10}}) == "");
  CHECK(find({}, {.others = {{.mills = 10}}}, {.others = {{.cents = 1, .mills = 10}}}) == "");
  CHECK(find({.notes = {"a"}}, {}, {.notes = {"b"}}) == "");  // an assignment of the whole state
}

TEST_CASE("migration: one that makes no progress is stopped") {
  simulate_deployment(1, 1, [](simulation& sim, deployment& shop) {
    shop.add("a", 5);
    shop.script.loops = true;
    shop.deploy(0, in_mills);
    const auto started = sim.now();
    CHECK_THROWS_AS(shop.add("a", 1), call_failed);
    CHECK(sim.now() - started < 30s);
  });
}

TEST_CASE("migration: the old fields are given up only after the old replicas have stopped, and for good") {
  simulate_deployment(1, 2, [](simulation& sim, deployment& shop) {
    shop.add("a", 5);
    shop.deploy(0, in_micros);
    CHECK_THROWS_WITH_AS(shop.deploy(0, only_micros), doctest::Contains("still runs $Troupe.version 0"),
                         start_error);
    sim.drain(1);
    sim.wait(10s);  // the refused release does not take over
    sim.kill(0);
    shop.deploy(1, in_cents);
    shop.deploy(0, in_cents);
    CHECK(shop.add("a", 1) == 6);
    for (const auto next : {in_micros, only_micros})
      for (const std::size_t index : {0, 1}) shop.deploy(index, next);
    CHECK(shop.add("a", 1) == 7);
    for (const std::size_t index : {0, 1}) sim.drain(index);
    store_of(sim)->load({.service = "purses.Purse/directory"}, [&](const auto& row) {  // as a restore does
      store_of(sim)->save({{row->service, row->key}, row->version}, [](const auto&) {});
    });
    CHECK_THROWS_WITH_AS(shop.deploy(0, in_mills), doctest::Contains("has given up the old fields"),
                         start_error);
    shop.deploy(0, in_micros);
    CHECK(shop.add("a", 1) == 8);
  });
}

TEST_CASE(
    "migration: a release cannot both add new fields and give up the old ones, unless it is the first") {
  simulate_deployment(1, 1, [](simulation& sim, deployment& shop) {
    shop.add("a", 5);
    CHECK_THROWS_WITH_AS(shop.deploy(0, only_micros),
                         doctest::Contains("first roll out the new $Troupe.version"), start_error);
    shop.deploy(0, in_cents);
    CHECK(shop.add("a", 1) == 6);
    sim.add("first", 1, [&shop, store = open_store("memory")](node& host) {
      host_virtual<contracted>(host, store, &shop.script);
    });
    CHECK(sim.client<OnlyMicros>().add("a", "left", 1, 0).wait() == 1);
  });
}

TEST_CASE("migration: an actor can exceed the size and the time of one turn" * doctest::test_suite("slow")) {
  simulate_deployment(1, 1, [](simulation& sim, deployment& shop) {
    constexpr int pockets = 80;
    for (int i = 0; i < pockets; ++i) sim.client<Purse>().add("big", std::to_string(i), 1, 1u << 20).wait();
    shop.script.time_per_pocket = 200ms;
    shop.deploy(0, in_micros);
    CHECK(shop.add("big", 1) == pockets + 1);
    CHECK(sim.client<Purse>().sum("big").wait() == pockets + 1);
  });
}

TEST_CASE("migration: random upgrades, rollbacks, restarts and kills fail no call and lose no cent" *
          doctest::test_suite("slow")) {
  simulate_deployment(4, 3, [](simulation& sim, deployment& shop) {
    constexpr std::size_t owners = 12;
    const auto stub = sim.client<Purse>();
    std::array<std::int64_t, owners> model{};
    bool is_done = false;
    const auto use = [&](std::size_t owner) -> task<> {
      const auto key = std::to_string(owner);
      while (!is_done) {
        const auto pocket = std::to_string(sim.random.below(3));
        const auto total = co_await stub.add(key, pocket, 3, 0).result();
        sim.check(total, total ? "" : total.error().explain());
        const auto sum = co_await stub.sum(key);
        CHECK(*total == (model.at(owner) += 3));
        CHECK(sum == model.at(owner));
        co_await sleep(300ms);
      }
    };
    release newest = in_cents;
    for (int step = 0; step < 12; ++step) {
      const auto index = sim.random.below(3);
      const bool is_killed = sim.random.below(3) == 0;
      // The store refuses a rollback to a release that has never run, so no release is skipped.
      const auto next = static_cast<release>(std::min<std::uint64_t>(sim.random.below(3), newest + 1));
      newest = std::max(newest, next);
      is_done = false;
      sim.run(owners + 1, [&](std::size_t user) -> task<> {
        if (user < owners) co_return co_await use(user);
        co_await sleep(1s);
        if (is_killed) sim.kill(index);
        shop.deploy(index, next);
        co_await sleep(3s);
        is_done = true;
      });
    }
  });
}

}  // namespace purses
