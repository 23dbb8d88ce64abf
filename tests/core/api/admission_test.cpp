// Tests admission control and load shedding end to end: which requests an overloaded service executes, and
// which errors its callers receive.
#include <future>
#include <string>

#include <doctest/doctest.h>

#include "core/api/node_pair.hpp"

using namespace troupe;
using lab::call_concurrently;
using lab::counts_of;
using lab::eventually;
using lab::node_pair;

TEST_CASE("a request that a replica rejects is executed exactly once on another replica") {
  const auto state = std::make_shared<lab::bench_state>();
  node small(lab::options_of("small"));
  node large(lab::options_of("large", {lab::address_of(small)}));
  node caller(lab::options_of("caller", {lab::address_of(small)}));
  lab::host_bench(small, state, {.max_in_flight = 1});
  lab::host_bench(large, state);
  REQUIRE(eventually([&] { return lab::known_replica_count(caller, "lab.Bench") == 2; }));
  const auto bench = caller.client<lab::Bench>();
  // Wait until the caller is connected to both replicas.
  REQUIRE(eventually([&] {
    (void)bench.echo("x").result().wait();
    return counts_of(small).requests > 0 && counts_of(large).requests > 0;
  }));
  REQUIRE(caller.set_policy("lab.Bench", balancing::policy_kind::round_robin));
  state->executed = 0;
  std::thread releaser([&] {
    CHECK(eventually([&] { return state->executed == 20; }));
    state->release = true;
  });
  CHECK(call_concurrently(20, [&](int) { return bench.hold(); }) == 20);
  releaser.join();
  CHECK(state->executed == 20);
  CHECK(counts_of(small).rejected > 0);
  CHECK(state->attempts.size() == 20);
  const std::lock_guard lock(state->mutex);
  for (const auto& [id, execution_count] : state->executions) CHECK(execution_count == 1);
}

TEST_CASE("a call fails as overloaded without being executed if there is no other replica") {
  const node_pair nodes({.max_in_flight = 1});
  std::promise<bool> first;
  nodes.bench.hold().then([&](auto reply) { first.set_value(static_cast<bool>(reply)); });
  REQUIRE(eventually([&] { return nodes.state->executed == 1; }));
  const auto second = nodes.bench.hold().timeout(1s).result().wait();
  REQUIRE_FALSE(second);
  CHECK(second.error().explain().find("overloaded") != std::string::npos);
  CHECK(nodes.state->executed == 1);
  nodes.state->release = true;
  CHECK(first.get_future().get());
}

TEST_CASE("a request whose deadline passes in the queue is not executed") {
  const node_pair nodes({.runs_on = placement::thread});
  std::promise<void> unblocked;
  nodes.bench.block(800).then([&](auto) { unblocked.set_value(); });
  REQUIRE(eventually([&] { return nodes.state->running == 1; }));
  const auto expired_reply = nodes.bench.about("").timeout(50ms).result().wait();
  REQUIRE_FALSE(expired_reply);
  CHECK(expired_reply.error().code == code::deadline_exceeded);
  unblocked.get_future().wait();
  // The service handles requests in order, so once this call returns, the expired request has left the queue.
  REQUIRE(nodes.bench.put({}).result().wait());
  CHECK(nodes.state->executed == 0);
  CHECK(counts_of(nodes.server).expired == 1);
}

TEST_CASE("a nested call inherits the criticality of its request unless its method declares a higher one") {
  const node_pair nodes;
  const auto criticality_seen = [](const auto& reply) {
    REQUIRE(reply);
    return reply->criticality;
  };
  CHECK(criticality_seen(nodes.bench.minor("ask").result().wait()) == "sheddable");
  CHECK(criticality_seen(nodes.bench.major("ask").result().wait()) == "critical");
  CHECK(criticality_seen(nodes.bench.minor("insist").result().wait()) == "critical");
  CHECK(criticality_seen(nodes.server.client<lab::Aide>().about(0).result().wait()) == "normal");
  CHECK(criticality_seen(
            nodes.server.client<lab::Aide>().about(0).criticality(criticality::sheddable).result().wait()) ==
        "sheddable");
}

TEST_CASE("a service that fills up sheds sheddable requests first and critical requests last") {
  const node_pair nodes({.max_in_flight = 10});
  std::atomic<int> completed{0};
  const auto on_complete = [&](const auto&) { ++completed; };
  const auto is_rejected = [](const auto& reply) {
    return !reply && reply.error().code == code::resource_exhausted;
  };
  int held_count = 0;
  const auto fill_to = [&](int count, auto make_call) {
    for (; held_count < count; ++held_count) make_call().then(on_complete);
    return eventually([&] { return counts_of(nodes.server).in_flight == static_cast<unsigned>(count); });
  };
  REQUIRE(fill_to(7, [&] { return nodes.bench.minor("hold"); }));
  CHECK(is_rejected(nodes.bench.minor("hold").timeout(2s).result().wait()));
  REQUIRE(fill_to(9, [&] { return nodes.bench.hold(); }));
  CHECK(is_rejected(nodes.bench.hold().timeout(2s).result().wait()));
  REQUIRE(fill_to(10, [&] { return nodes.bench.major("hold"); }));
  CHECK(is_rejected(nodes.bench.major("hold").timeout(2s).result().wait()));
  // A request is in flight before its handler starts.
  CHECK(eventually([&] { return nodes.state->executed == 10; }));
  nodes.state->release = true;
  CHECK(eventually([&] { return completed == 10; }));
  CHECK(nodes.state->executed == 10);
}

TEST_CASE("a full queue evicts sheddable requests in favor of critical requests that arrive later") {
  auto options = lab::options_of("server");
  tune(options).hosting.max_queue_size = 4;
  const node_pair nodes({.runs_on = placement::thread}, options);
  std::atomic<int> completed{0};
  const auto on_complete = [&](const auto&) { ++completed; };
  nodes.bench.block(lab::bench::until_released).then(on_complete);
  REQUIRE(eventually([&] { return nodes.state->running == 1; }));
  for (int i = 0; i < 6; ++i) nodes.bench.minor("").then(on_complete);
  for (int i = 0; i < 3; ++i) nodes.bench.major("").then(on_complete);
  REQUIRE(eventually([&] { return counts_of(nodes.server).in_flight == 10; }));
  nodes.state->release = true;
  REQUIRE(eventually([&] { return completed == 10; }));
  int sheddable = 0;
  int critical = 0;
  for (const auto& [criticality, attempt] : nodes.state->attempts) {
    if (attempt > 1) continue;
    sheddable += criticality == "sheddable";
    critical += criticality == "critical";
  }
  CHECK(critical == 3);
  CHECK(sheddable == 2);  // five requests fit (one running, four queued), and three are critical
  CHECK(counts_of(nodes.server).rejected >= 4);
  CHECK(counts_of(nodes.server).in_flight == 0);
}

TEST_CASE("a request that is cancelled while it is queued is not executed") {
  const node_pair nodes({.runs_on = placement::thread});
  std::atomic<int> completed{0};
  nodes.bench.block(lab::bench::until_released).then([&](const auto&) { ++completed; });
  REQUIRE(eventually([&] { return nodes.state->running == 1; }));
  for (int i = 0; i < 5; ++i) nodes.bench.echo("x").timeout(20ms).then([&](const auto&) { ++completed; });
  REQUIRE(eventually([&] { return completed == 5; }));
  nodes.state->release = true;
  REQUIRE(eventually([&] { return completed == 6; }));
  REQUIRE(nodes.bench.put({}).result().wait());
  CHECK(nodes.state->executed == 0);
}

TEST_CASE("cancelled requests in the queue do not cause other requests to be shed") {
  auto options = lab::options_of("server");
  tune(options).hosting.max_queue_size = 4;
  const node_pair nodes({.runs_on = placement::thread}, options);
  std::atomic<int> succeeded{0};
  const auto on_complete = [&](const auto& reply) { succeeded += static_cast<bool>(reply); };
  nodes.bench.block(lab::bench::until_released).then(on_complete);
  REQUIRE(eventually([&] { return nodes.state->running == 1; }));
  for (unsigned queued = 1; queued <= 20; ++queued) {
    const auto cancelled_at_end_of_scope = nodes.bench.major("").start([](const auto&) {});
    REQUIRE(eventually([&] { return counts_of(nodes.server).in_flight == 1 + queued; }));
  }
  for (int i = 0; i < 4; ++i) nodes.bench.minor("").then(on_complete);
  REQUIRE(eventually([&] { return counts_of(nodes.server).in_flight == 25; }));
  nodes.state->release = true;
  CHECK(eventually([&] { return succeeded == 5; }));
  CHECK(counts_of(nodes.server).rejected == 0);
}
