// Virtual actors on real nodes, called through real routers.
#include <atomic>
#include <future>
#include <list>
#include <set>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/troupe.hpp>

#include "cell.hpp"
#include "node/ask_actor.hpp"
#include "runtime/eventually.hpp"
#include "scratch_folder.hpp"

namespace {

using namespace troupe;
using namespace troupe::test;

struct host_fixture {
  node& add() {
    node_options options{.name = "n" + std::to_string(++started), .log = {.level = "error"}};
    if (!nodes.empty()) options.join = {to_string(nodes.back().address())};
    auto& made = nodes.emplace_back(options);
    made.host_virtual<cell>(how, open_store(place), made.name());
    made.mark_ready();
    return made;
  }

  scratch_folder here;
  std::string place = here.path() / "cells.db";
  service_config how{.actors = {.rebalance_window = 200ms}};
  int started = 0;
  std::list<node> nodes;
};

std::size_t owners_among(const client<cells::Cell>& all) {
  std::set<std::string> names;
  for (int key = 0; key < 50; ++key) {
    const auto told = all.get(key).wait();
    names.insert(told.value().getNode());
  }
  return names.size();
}

std::uint64_t value_of(const client<cells::Cell>& all, std::int64_t key) {
  const auto told = all.get(key).wait();
  return told.value().getValue();
}

}  // namespace

TEST_CASE(
    "while all nodes are replaced one by one, no call fails, and none of the non-idempotent is lost or "
    "doubled") {
  host_fixture it;
  SUBCASE("on the pool") {}
  SUBCASE("on the event loop, with leases") {
    it.how.runs_on = placement::event_loop;
    it.how.actors.consistency = consistency::lease;
  }
  it.add();
  const auto caller = node::join(to_string(it.add().address()), {.log = {.level = "error"}});
  const auto all = caller.client<cells::Cell>();
  std::atomic<bool> goes_on = true;
  auto wrong = std::async(std::launch::async, [&]() -> std::string {
    for (std::uint64_t round = 0; goes_on; ++round)
      for (int key = -20; key < 20; ++key) {
        const auto told = all.swap(key, round + 1).wait();
        if (!told) return told.error().explain();
        if (told->getBefore() != round) return "a write is lost";
      }
    return "";
  });
  {
    KJ_DEFER(goes_on = false);
    for (int i = 0; i < 2; ++i) {
      it.add();
      CHECK(eventually([&] { return owners_among(all) == 3; }));
      it.nodes.pop_front();
    }
  }
  CHECK(wrong.get() == "");
}

TEST_CASE("where somebody else has saved, a safe call is repeated and a non-idempotent one is not") {
  host_fixture it;
  const auto all = it.add().client<cells::Cell>();
  const auto store = open_store(it.place);
  const auto interfere = [&] {
    auto row = *ask_actor<result<storage::row>>([&](auto told) { store->load({"test.Cell", "1"}, told); });
    ++row.version;
    CHECK(ask_actor<result<storage::save_result>>([&](auto told) { store->save(row, told); }));
  };
  REQUIRE(all.set(1, 10).wait());
  interfere();
  CHECK(all.set(1, 11).wait());
  interfere();
  CHECK(all.swap(1, 12).wait().error().message.find("another owner has saved it") != std::string::npos);
  CHECK(value_of(all, 1) == 11);
}

TEST_CASE("a reminder outlives its whole cluster") {
  host_fixture it;
  REQUIRE(it.add().client<cells::Cell>().setLater(5, 42, 300).wait());
  it.nodes.clear();
  const auto admin = it.add().client<admin::Admin>();
  CHECK(eventually([&] {
    const auto told = admin.inspect("test.Cell", "5").wait();
    return told && std::string(told->getJson()).find("42") != std::string::npos;
  }));
}

TEST_CASE("caches need no store in common") {
  host_fixture it;
  it.place = "memory";
  it.how.actors.consistency = consistency::none;
  it.add();
  const auto all = it.add().client<cells::Cell>();
  CHECK(eventually([&] { return owners_among(all) == 2; }));
  it.nodes.pop_front();
  CHECK(owners_among(all) == 1);
}

TEST_CASE("a node tells where an actor is without activating it, and which are the busiest") {
  host_fixture it;
  const auto all = it.add().client<cells::Cell>();
  const auto admin = it.nodes.back().client<admin::Admin>();
  for (const int key : {3, -7, -7}) REQUIRE(all.set(key, 1).wait());
  const auto used = admin.locate("test.Cell", "-7").wait(), unused = admin.locate("test.Cell", "8").wait();
  CHECK(used.value().getActor().getOwner() == "n1");
  CHECK(used->getActor().getLive());
  CHECK(used->getActor().getVersion() == 2);
  CHECK(!unused.value().getActor().getLive());
  CHECK(admin.locate("test.Cell", "ann").wait().error().code == code::invalid_argument);
  CHECK(admin.inspect("test.Cell", "8").wait().error().code == code::not_found);
  const auto census = admin.actors("test.Cell", 5).wait();
  REQUIRE(census.value().getBusiest().size() == 2);
  CHECK(census->getBusiest()[0].getKey() == "-7");
  CHECK(it.nodes.back().explain("test.Cell")->policy == "owner");
}

TEST_CASE("virtual actors are not hosted without a store, or in several instances") {
  node alone({.log = {.level = "error"}});
  CHECK_THROWS_AS(alone.host_virtual<cell>(nullptr, alone.name()), start_error);
  CHECK_THROWS_AS(alone.host_virtual<cell>({.instances = 2}, open_store("memory"), alone.name()),
                  start_error);
}
