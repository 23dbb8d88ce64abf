// Tests virtual actors end to end, on real nodes and through real routers.
#include <atomic>
#include <future>
#include <list>
#include <set>
#include <thread>

#include <doctest/doctest.h>

#include <troupe/actor_admin.troupe.hpp>
#include <troupe/actor_key.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "cell.hpp"
#include "core/runtime/eventually.hpp"
#include "router/calls/shard_placement.hpp"
#include "runtime/blocking.hpp"
#include "runtime/run_queue.hpp"
#include "support/scratch_directory.hpp"

namespace {

using namespace troupe;
using namespace troupe::test;

struct host_fixture {
  node& add_node() {
    node_options options{.name = "n" + std::to_string(++started), .log = {.level = "error"}};
    if (!nodes.empty()) options.join = {to_string(nodes.back().address())};
    auto& new_node = nodes.emplace_back(options);
    host_virtual<cell>(new_node, config, open_store(store_location), new_node.name());
    new_node.mark_ready();
    return new_node;
  }

  scratch_directory directory;
  std::string store_location = directory.path() / "cells.db";
  service_config config{.actors = {.rebalance_window = 200ms}};
  int started = 0;
  std::list<node> nodes;
};

/// A cell that reports its thread in place of its node.
class thread_cell final : public cell {
 public:
  thread_cell() : cell(std::to_string(std::hash<std::thread::id>()(std::this_thread::get_id()))) {}
};

/// Crashes the instance that receives a request with the metadata key "crash".
class crashing_interceptor final : public server_interceptor {
 public:
  task<> intercept(context& ctx, intercepted_request& request) override {
    if (ctx.metadata("crash").empty()) {
      co_await request.proceed();
      co_return;
    }
    // An exception from the interceptor itself would only fail the request.
    runtime::run_queue::current()->post([] { throw restart_service("requested"); });
    ctx.fail(code::failed_precondition, "the instance is about to crash");
  }
};

std::size_t count_owners(const client<cells::Cell>& cell_client) {
  std::set<std::string> names;
  for (int key = 0; key < 50; ++key) names.insert(cell_client.get(key).wait().node);
  return names.size();
}

std::uint64_t value_of(const client<cells::Cell>& cell_client, std::int64_t key) {
  return cell_client.get(key).wait().value;
}

}  // namespace

TEST_CASE("a rolling replacement of all nodes fails no call and neither loses nor repeats a write" *
          doctest::test_suite("slow")) {
  host_fixture cluster;
  SUBCASE("actors run on the worker pool") {}
  SUBCASE("actors run on four threads") {
    cluster.config.runs_on = placement::thread;
    cluster.config.instances = 4;
  }
  SUBCASE("actors run on the event loop") { cluster.config.runs_on = placement::event_loop; }
  cluster.add_node();
  const auto caller = node::join(to_string(cluster.add_node().address()), {.log = {.level = "error"}});
  const auto cell_client = caller.client<cells::Cell>();
  std::atomic<bool> keep_running = true;
  auto first_error = std::async(std::launch::async, [&]() -> std::string {
    for (std::uint64_t round = 0; keep_running; ++round)
      for (int key = -20; key < 20; ++key) {
        const auto reply = cell_client.swap(key, round + 1).result().wait();
        if (!reply) return reply.error().explain();
        if (*reply != round) return "a write was lost or repeated";
      }
    return "";
  });
  {
    KJ_DEFER(keep_running = false);
    for (int i = 0; i < 2; ++i) {
      cluster.add_node();
      CHECK(eventually([&] { return count_owners(cell_client) == 3; }));
      cluster.nodes.pop_front();
    }
  }
  CHECK(first_error.get() == "");
}

TEST_CASE("after a save conflict a call is retried whatever its idempotency") {
  host_fixture cluster;
  const auto cell_client = cluster.add_node().client<cells::Cell>();
  const auto store = open_store(cluster.store_location);
  const auto save_as_other_owner = [&] {
    auto row = *runtime::block_on_callback<result<storage::row>>([&](auto on_done) {
      store->load({"test.Cell", "1"}, on_done);
    });
    const auto expected_version = row.version++;
    CHECK(runtime::block_on_callback<result<storage::save_result>>([&](auto on_done) {
      store->save({row, expected_version}, on_done);
    }));
  };
  REQUIRE(cell_client.set(1, 10).result().wait());
  save_as_other_owner();
  CHECK(cell_client.set(1, 11).result().wait());
  save_as_other_owner();
  CHECK(cell_client.swap(1, 12).wait() == 11);
  CHECK(value_of(cell_client, 1) == 12);
}

TEST_CASE("a reminder survives a restart of the whole cluster") {
  host_fixture cluster;
  REQUIRE(cluster.add_node().client<cells::Cell>().setLater(5, 42, 300).result().wait());
  cluster.nodes.clear();
  const auto admin = cluster.add_node().client<admin::ActorAdmin>();
  CHECK(eventually([&] {
    const auto reply = admin.inspect("test.Cell", "5").result().wait();
    return reply && std::string(reply->getJson()).find("42") != std::string::npos;
  }));
}

TEST_CASE("the admin service locates an actor without activating it and lists the busiest actors") {
  host_fixture cluster;
  const auto cell_client = cluster.add_node().client<cells::Cell>();
  const auto admin = cluster.nodes.back().client<admin::ActorAdmin>();
  for (const int key : {3, -7, -7}) REQUIRE(cell_client.set(key, 1).result().wait());
  const auto used = admin.locate("test.Cell", "-7").result().wait(),
             unused = admin.locate("test.Cell", "8").result().wait();
  CHECK(used.value().getActor().getOwner() == "n1");
  CHECK(used->getActor().getLive());
  CHECK(used->getActor().getVersion() > 0);
  CHECK(!unused.value().getActor().getLive());
  CHECK(admin.locate("test.Cell", "ann").result().wait().error().code == code::invalid_argument);
  CHECK(admin.inspect("test.Cell", "8").result().wait().error().code == code::not_found);
  const auto actor_stats = admin.actors("test.Cell", 5).result().wait();
  REQUIRE(actor_stats.value().getBusiest().size() == 2);
  CHECK(actor_stats->getBusiest()[0].getKey() == "-7");
  CHECK(cluster.nodes.back().explain("test.Cell").value().policy == "owner");
}

TEST_CASE("four instances run actors on four threads and the admin service reaches all of them") {
  node server({.log = {.level = "error"}});
  host_virtual<thread_cell>(server, {.runs_on = placement::thread, .instances = 4}, open_store("memory"));
  server.mark_ready();
  const auto cell_client = server.client<cells::Cell>();
  const auto admin = server.client<admin::ActorAdmin>();
  CHECK(count_owners(cell_client) == 4);
  REQUIRE(cell_client.set(7, 1).result().wait());
  const auto all = admin.actors("test.Cell", 100).result().wait(),
             top = admin.actors("test.Cell", 1).result().wait();
  CHECK(all.value().getBusiest().size() == 50);
  REQUIRE(top.value().getBusiest().size() == 1);
  CHECK(top->getBusiest()[0].getKey() == "7");
  for (int number = 0; number < 50; ++number) {
    const auto key = std::to_string(number);
    const auto before = admin.locate("test.Cell", key).result().wait();
    CHECK(admin.deactivateActor("test.Cell", key).result().wait());
    const auto after = admin.locate("test.Cell", key).result().wait();
    CHECK(before.value().getActor().getLive());
    CHECK(!after.value().getActor().getLive());
  }
}

TEST_CASE("all actors keep their state when one of four instances crashes") {
  host_fixture cluster;
  cluster.config.instances = 4;
  cluster.config.interceptors = {std::make_shared<crashing_interceptor>()};
  const auto cell_client = cluster.add_node().client<cells::Cell>();
  std::uint32_t instance = 0;
  SUBCASE("the instance runs the coordinator") {}
  SUBCASE("the instance only runs actors") { instance = 1; }
  std::int64_t crashing_key = 100;
  while (sharding::shard_of(affinity_of(crashing_key)) % 4 != instance) ++crashing_key;
  for (int key = 0; key < 20; ++key) REQUIRE(cell_client.set(key, 1).result().wait());
  const auto admin = cluster.nodes.back().client<admin::ActorAdmin>();
  REQUIRE(cell_client.get(crashing_key).result().wait());
  REQUIRE(!cell_client.get(crashing_key).metadata("crash", "yes").result().wait());
  for (int key = 0; key < 20; ++key) CHECK(cell_client.swap(key, 2).wait() == 1);
  const auto location = admin.locate("test.Cell", std::to_string(crashing_key)).result().wait();
  CHECK(!location.value().getActor().getLive());  // proves that the instance has restarted
}

TEST_CASE("hosting virtual actors fails without a store or with one instance per event loop") {
  node server({.log = {.level = "error"}});
  CHECK_THROWS_AS(host_virtual<cell>(server, nullptr, server.name()), start_error);
  CHECK_THROWS_AS(
      host_virtual<cell>(server, {.runs_on = placement::per_loop}, open_store("memory"), server.name()),
      start_error);
}
