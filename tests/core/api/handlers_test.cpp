// Tests handlers on real nodes in one process: the request context, error handling, cancellation and the
// interleaving of concurrent handlers.
#include <future>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>

#include "core/api/node_pair.hpp"
#include "node/config/options.hpp"
#include "support/forked.hpp"

using namespace troupe;
using lab::call_concurrently;
using lab::counts_of;
using lab::eventually;
using lab::failure_of;
using lab::node_pair;

TEST_CASE("local and remote calls accept strings and structs on every placement") {
  for (const auto runs_on : {placement::event_loop, placement::pool, placement::thread}) {
    CAPTURE(to_string(runs_on));
    const node_pair nodes({.runs_on = runs_on});
    for (const auto* calling_node : {&nodes.caller, &nodes.server}) {
      const auto bench = calling_node->client<lab::Bench>();
      const auto reply = bench.echo("h\xc3\xa9llo").result().wait();
      REQUIRE(reply);
      CHECK(reply->text == "h\xc3\xa9llo");
      CHECK(reply->node == "server");
      const auto empty = bench.echo("").result().wait();
      CHECK(empty->text == "");
    }
    for (const std::uint32_t pieces : {3u, 4u}) {
      const auto put = nodes.bench.put({.name = "apple", .pieces = pieces}).result().wait();
      REQUIRE(put);
      CHECK(*put == (pieces == 3 ? 3 : 7));
    }
    // This payload is too large to be copied into the connection's write buffer.
    const std::string large(200'000, 'x');
    const auto echoed = nodes.bench.echo(large).result().wait();
    CHECK(echoed->text.size() == large.size());
  }
}

TEST_CASE("a Data parameter accepts any contiguous bytes") {
  const node_pair nodes;
  const byte_vector bytes = {std::byte{0}, std::byte{255}, std::byte{7}};
  CHECK(nodes.bench.mirror(bytes).wait() == bytes);
  CHECK(nodes.bench.mirror(as_text(bytes)).wait() == bytes);
  CHECK(nodes.bench.mirror({}).wait().empty());
}

TEST_CASE("calls wait for buffer space if they exceed the connection's capacity") {
  const node_pair nodes;
  const auto bench = nodes.caller.client<lab::zero_copy::Bench>();
  CHECK(call_concurrently(
            16, [&](int) { return bench.mirror([](auto params) { params.initData(4u << 20); }); }) == 16);
}

TEST_CASE("the context gives a handler the caller and its metadata, deadline and trace") {
  const node_pair nodes;
  const auto reply = nodes.bench.about("tenant")
                         .metadata("other", "no")
                         .metadata("tenant", "acme")
                         .timeout(5s)
                         .result()
                         .wait();
  REQUIRE(reply);
  const auto& facts = *reply;
  CHECK(facts.caller == "caller");
  CHECK(facts.metadata == "acme");
  CHECK(facts.attempt == 1);
  CHECK(facts.remaining_micros > 0);
  CHECK(facts.remaining_micros <= 5'000'000);
  CHECK(facts.trace.size() == 55);
  const auto second_reply = nodes.bench.about("tenant").result().wait();
  REQUIRE(second_reply);
  CHECK(second_reply->metadata == "");
  CHECK(second_reply->call_id != facts.call_id);
  CHECK(second_reply->trace != facts.trace);
  // The second call sets no timeout, so the interface's default timeout (over 5 s) applies.
  CHECK(second_reply->remaining_micros > 5'000'000);
}

TEST_CASE("a nested call inherits the deadline and the trace") {
  const node_pair nodes;
  const auto reply = nodes.bench.relay("facts").timeout(4s).result().wait();
  REQUIRE(reply);
  CHECK(reply->facts.caller == "server");
  CHECK(reply->facts.node == "caller");
  CHECK(reply->facts.remaining_micros <= 4'000'000);
  CHECK(reply->facts.remaining_micros > 0);
  const auto& outer = reply->text;
  const auto& inner = reply->facts.trace;
  CHECK(outer.substr(0, 35) == inner.substr(0, 35));
  CHECK(outer != inner);  // the nested call has its own span

  // The nested call would take a minute, but fails at the outer call's deadline.
  const auto start_time = std::chrono::steady_clock::now();
  const auto slow = nodes.bench.relay("slow").timeout(300ms).result().wait();
  REQUIRE_FALSE(slow);
  CHECK(slow.error().code == code::deadline_exceeded);
  CHECK(std::chrono::steady_clock::now() - start_time < 10s);
}

TEST_CASE("an exception in a continuation does not restart the service") {
  const node_pair nodes;
  CHECK(failure_of(nodes, "continuation").code == code::out_of_range);
  REQUIRE(eventually([&] { return nodes.state->continuations_run == 1; }));
  CHECK(nodes.bench.echo("still here").result().wait());
  CHECK(nodes.state->constructed == 1);
  CHECK(counts_of(nodes.server).restarts == 0);
}

TEST_CASE("stopping a node from one of its own actors fails instead of deadlocking") {
  node_pair nodes;
  std::promise<code> stop_code;
  nodes.bench.echo("").then([&](auto) {
    try {
      nodes.caller.stop();
      stop_code.set_value(code::ok);
    } catch (const application_error& failure) {
      stop_code.set_value(failure.code());
    }
  });
  CHECK(stop_code.get_future().get() == code::failed_precondition);
  CHECK(nodes.bench.echo("").result().wait());
}

TEST_CASE("an exception in a handler becomes the caller's error and the service keeps running") {
  const node_pair nodes;
  const auto thrown = failure_of(nodes, "exception");
  CHECK(thrown.code == code::internal);
  CHECK(thrown.message.find("out of paper") != std::string::npos);
  CHECK(thrown.target == "lab.Bench.fail");
  REQUIRE(thrown.attempts.size() == 1);
  CHECK(thrown.attempts[0].node == "server");
  CHECK(failure_of(nodes, "something").code == code::internal);
  const auto application = failure_of(nodes, "application");
  CHECK(application.code == code::not_found);
  CHECK(application.message == "no such cart");
  const auto kj_failure = failure_of(nodes, "kj");
  CHECK(kj_failure.code == code::internal);
  CHECK(kj_failure.message.find("a message of the handler's own") != std::string::npos);
  CHECK(failure_of(nodes, "suspended").code == code::aborted);
  const auto explicit_failure = failure_of(nodes, "ctx.fail");
  CHECK(explicit_failure.code == code::out_of_range);
  CHECK(explicit_failure.message == "beyond the shelf");
  // Each call was executed once. An error returned by a handler is never retried, even if the method is
  // read-only.
  CHECK(nodes.state->executed == 6);
  CHECK(nodes.bench.missing().result().wait().error().code == code::unimplemented);
  const auto inner = nodes.bench.relay("value").result().wait();
  REQUIRE_FALSE(inner);
  CHECK(inner.error().code == code::deadline_exceeded);
  CHECK(nodes.state->constructed == 1);
  CHECK(nodes.bench.echo("still there").result().wait());
  const auto counts = counts_of(nodes.server);
  CHECK(counts.restarts == 0);
  CHECK(counts.in_flight == 0);
  CHECK(counts.failed == 8);
}

TEST_CASE("destroying a pending call cancels the call and its handler") {
  const node_pair nodes;
  std::promise<code> result_code;
  {
    const auto pending = nodes.bench.hold().start(
        [&](const auto& reply) { result_code.set_value(reply ? code::ok : reply.error().code); });
    CHECK(eventually([&] { return nodes.state->executed == 1; }));
  }
  CHECK(result_code.get_future().get() == code::cancelled);
  CHECK(eventually([&] { return nodes.state->cancelled == 1; }));
}

/// Checks that a call times out, and that its handler is cancelled. On a busy machine, the request can expire
/// before the handler starts, so this repeats the call until it has started.
static void check_timeout_cancels_handler(const node_pair& nodes, auto make_call) {
  REQUIRE(eventually([&] {
    const auto reply = make_call().timeout(100ms).result().wait();
    REQUIRE_FALSE(reply);
    CHECK(reply.error().code == code::deadline_exceeded);
    CHECK(reply.error().elapsed >= 100ms);
    return nodes.state->executed > 0;
  }));
  CHECK(eventually([&] { return nodes.state->cancelled == nodes.state->executed; }));
}

TEST_CASE("a handler is cancelled if its caller times out or disconnects") {
  const node_pair nodes;
  check_timeout_cancels_handler(nodes, [&] { return nodes.bench.hold(); });
  // Losing the caller's connection also cancels the handler.
  const int earlier_calls = nodes.state->executed;
  std::promise<void> completed;
  nodes.bench.charge(1).then([&](auto) { completed.set_value(); });
  REQUIRE(eventually([&] { return nodes.state->executed == earlier_calls + 1; }));
  CHECK(lab::cut_connections_to(nodes.server.address()) > 0);
  CHECK(eventually([&] { return nodes.state->cancelled == earlier_calls + 1; }));
  completed.get_future().wait();
}

TEST_CASE("a handler is cancelled if a caller on the same node times out") {
  const node_pair nodes;
  const auto bench = nodes.server.client<lab::Bench>();
  check_timeout_cancels_handler(nodes, [&] { return bench.hold().to_node(nodes.server.self().node); });
}

TEST_CASE("handlers of one service never run in parallel but interleave at co_await") {
  auto server_options = lab::options_of("server");
  server_options.pool_threads = 4;
  const node_pair nodes({.runs_on = placement::pool}, server_options);
  CHECK(call_concurrently(400, [&](int) { return nodes.bench.tally(false); }) == 400);
  CHECK(nodes.state->counter == 400);
  CHECK(nodes.state->max_running == 1);
  CHECK(call_concurrently(50, [&](int) { return nodes.bench.tally(true); }) == 50);
  CHECK(nodes.state->counter == 450);
  CHECK(nodes.state->max_running > 1);
}

TEST_CASE("a handler that blocks its dedicated thread does not delay other services") {
  const node_pair nodes({.runs_on = placement::thread});
  nodes.server.client<lab::Aide>();
  std::promise<bool> unblocked;
  nodes.bench.block(1500).then([&](auto reply) { unblocked.set_value(static_cast<bool>(reply)); });
  REQUIRE(eventually([&] { return nodes.state->running == 1; }));
  // The admin service runs on the server's event loop, so it still responds.
  for (int i = 0; i < 20; ++i)
    REQUIRE(nodes.caller.client<admin::Admin>().node().to_node(nodes.server.self().node).result().wait());
  CHECK(nodes.state->running == 1);
  CHECK(unblocked.get_future().get());
}

TEST_CASE("wait() fails on an actor's thread with an error that suggests co_await") {
  const node_pair nodes;
  const auto reply = nodes.bench.relay("wait").result().wait();
  REQUIRE(reply);
  CHECK(reply->text.find("lab.Aide.about FAILED_PRECONDITION") == 0);
  CHECK(reply->text.find("co_await") != std::string::npos);
  std::promise<code> result_code;
  nodes.bench.echo("then").then([&](auto first) {
    CHECK(first);
    const auto second = nodes.bench.echo("wait").result().wait();
    result_code.set_value(second ? code::ok : second.error().code);
  });
  CHECK(result_code.get_future().get() == code::failed_precondition);
}

TEST_CASE("a call in a forked child process fails at once") {
  const node_pair nodes;
  const auto child = test::run_forked([&] {
    const auto reply = nodes.bench.echo("").result().wait();
    ::_exit(!reply && reply.error().code == code::failed_precondition ? 0 : 1);
  });
  CHECK(child.status == 0);
  CHECK(nodes.bench.echo("").result().wait());
}

TEST_CASE("continuations run inside and outside of actors and may throw") {
  const node_pair nodes;
  REQUIRE(nodes.bench.relay("then").result().wait());
  CHECK(eventually([&] { return nodes.state->continuations_run == 1; }));
  std::promise<void> ran;
  nodes.bench.echo("x").then([&](auto) {
    ran.set_value();
    throw std::runtime_error("a continuation of the test's");
  });
  ran.get_future().wait();
  CHECK(nodes.bench.echo("the router lives").result().wait());
}

TEST_CASE("a caller that retries in a tight loop does not starve other calls") {
  auto options = lab::options_of("caller");
  options.connections.max_message_size = 512u << 10;
  node server(lab::options_of("server"));
  lab::host_bench(server, std::make_shared<lab::bench_state>());
  options.join = {lab::address_of(server)};
  node caller(options);
  const auto bench = caller.client<lab::zero_copy::Bench>();
  std::atomic<bool> should_stop{false};
  std::atomic<int> rejected{0};
  std::promise<void> stopped;
  std::function<void()> call_again = [&] {
    bench.bulk([](auto params) { params.initData(1u << 20); }).then([&](auto reply) {
      rejected += reply ? 0 : 1;  // fails at once, because the request is too large
      should_stop ? stopped.set_value() : call_again();
    });
  };
  call_again();
  for (int i = 0; i < 100; ++i)
    CHECK(bench.bulk([](auto params) { params.initData(1u << 18); }).timeout(5s).result().wait());
  should_stop = true;
  stopped.get_future().wait();
  CHECK(rejected > 100);
}

TEST_CASE("a crashed service is restarted and its pending calls fail with an error") {
  const node_pair nodes;
  const auto last = nodes.bench.relay("die").result().wait();
  REQUIRE_FALSE(last);
  CHECK(last.error().code == code::internal);
  CHECK(last.error().message.find("crashed before it responded") != std::string::npos);
  CHECK(eventually([&] { return nodes.state->destroyed == 1; }));
  // Requests are rejected without being executed until the service restarts 100 ms later.
  CHECK(eventually([&] { return static_cast<bool>(nodes.bench.echo("again").result().wait()); }));
  CHECK(nodes.state->constructed == 2);
  CHECK(counts_of(nodes.server).restarts == 1);
  // If the constructor throws, the restart is retried until it succeeds.
  nodes.state->constructions_that_throw = 2;
  REQUIRE_FALSE(nodes.bench.relay("die").result().wait());
  CHECK(eventually(
      [&] { return static_cast<bool>(nodes.bench.echo("and again").timeout(2s).result().wait()); }));
  CHECK(nodes.state->constructed == 3);
  CHECK(counts_of(nodes.server).restarts == 4);
  CHECK(counts_of(nodes.server).in_flight == 0);
  // A handler can also request a restart of its service.
  CHECK(failure_of(nodes, "restart").message.find("the till is wrong") != std::string::npos);
  CHECK(eventually([&] { return nodes.state->destroyed == 3; }));
}

TEST_CASE("hosting a service fails if its constructor throws or its name is already in use") {
  node server(lab::options_of("alone"));
  const auto state = std::make_shared<lab::bench_state>();
  state->constructions_that_throw = 1;
  for (const auto runs_on : {placement::event_loop, placement::thread}) {
    state->constructions_that_throw = 1;
    try {
      lab::host_bench(server, state, {.runs_on = runs_on});
      FAIL("hosting succeeded although the constructor threw");
    } catch (const start_error& failure) {
      CHECK(failure.code() == code::internal);
      CHECK(std::string(failure.what()).find("lab.Bench could not be constructed") == 0);
      CHECK(std::string(failure.what()).find("the shelf is empty") != std::string::npos);
    }
  }
  lab::host_bench(server, state);
  CHECK_THROWS_WITH_AS(lab::host_bench(server, state),
                       doctest::Contains("already hosts a service named lab.Bench"), start_error);
  CHECK_THROWS_AS(lab::host_bench(server, state, {.max_in_flight = 0}), start_error);
  CHECK(server.client<lab::Bench>().echo("x").result().wait());
}

// This test needs virtual time, because requests that wait for a busy processor rightly disable hedging.
TEST_CASE("a slow call to a hedged method is hedged and the losing attempt is cancelled") {
  CHECK(testing::simulate(3, [](testing::simulation& sim) {
    const auto state = std::make_shared<lab::bench_state>();
    auto& routing = tune(sim.options).routing;
    routing.min_stall_hedge_delay = routing.default_stall_hedge_delay = 30s;  // prevents hedging on a stall
    // 5% of the warm-up calls are hedged, which would use up the default budget.
    routing.retry_tuning.hedge_budget_ratio = .1;
    sim.add("replica", 2, [state](node& replica) { lab::host_bench(replica, state); });
    node& caller = sim[sim.add("caller", 1, [](node&) {}).front()];
    sim.check(caller.set_policy("lab.Bench", balancing::policy_kind::round_robin), "the policy is set");
    const auto bench = caller.client<lab::Bench>();
    for (int i = 0; i < 300; ++i) sim.check(bench.swift().result().wait(), "a warm-up call succeeds");
    state->slow_node = sim.name(1);
    state->cancelled = 0;
    const auto start_time = sim.now();
    for (int i = 0; i < 3; ++i) sim.check(bench.swift().timeout(20s).result().wait(), "the call succeeds");
    sim.check(sim.now() - start_time < 1s, "no call waits for the slow replica");
    sim.check(sim.eventually([&] { return state->cancelled > 0; }), "the slow attempt is cancelled");
  }));
}

TEST_CASE("an oversized message fails its call but not the other calls on the connection") {
  auto server_options = lab::options_of("server");
  server_options.connections.max_message_size = 128u << 10;
  const node_pair nodes({}, server_options);
  std::promise<bool> held_call_succeeded;
  nodes.bench.hold().then([&](auto reply) { held_call_succeeded.set_value(static_cast<bool>(reply)); });
  REQUIRE(eventually([&] { return nodes.state->executed == 1; }));
  const auto large_response = nodes.bench.bulk(1u << 20, {}).result().wait();
  REQUIRE_FALSE(large_response);
  CHECK(large_response.error().code == code::resource_exhausted);
  CHECK(large_response.error().message.find("over the limit") != std::string::npos);
  const auto large_request = nodes.server.client<lab::Bench>().bulk(0, byte_vector(1u << 20)).result().wait();
  REQUIRE_FALSE(large_request);
  CHECK(large_request.error().code == code::resource_exhausted);
  CHECK(nodes.state->executed == 2);  // the oversized request was never sent
  nodes.state->release = true;
  CHECK(held_call_succeeded.get_future().get());
}

TEST_CASE("a request above the server's size limit fails without being sent and names the limit") {
  auto server_options = lab::options_of("server");
  server_options.connections.max_message_size = 128u << 10;
  const node_pair nodes({}, server_options);
  std::promise<bool> held_call_succeeded;
  nodes.bench.hold().then([&](auto reply) { held_call_succeeded.set_value(static_cast<bool>(reply)); });
  REQUIRE(eventually([&] { return nodes.state->executed == 1; }));
  for (int i = 0; i < 20; ++i) {  // enough to eject the replica if these calls counted as its failures
    const auto failure = nodes.bench.bulk(0, byte_vector(1u << 20)).result().wait().error();
    CHECK(failure.code == code::resource_exhausted);
    CHECK(failure.message ==
          "the request size is 1.0 MiB, over the limit of 128 KiB (connections.max_message_size) of "
          "node server; send less data, or raise the limit on that node");
    CHECK_FALSE(failure.may_have_executed);
    CHECK(failure.attempts.size() == 1);
  }
  CHECK(nodes.bench.bulk(0, byte_vector(120u << 10)).result().wait());
  nodes.state->release = true;
  CHECK(held_call_succeeded.get_future().get());
}

TEST_CASE("parameters that are nested too deeply are refused and the service keeps running") {
  const node_pair nodes;
  const auto call_with_depth = [&](int depth) {
    lab::Tree root;
    for (auto* tree = &root; depth > 0; --depth) tree = &tree->child.emplace();
    return nodes.bench.walk(root).result().wait();
  };
  const auto shallow = call_with_depth(20);
  REQUIRE(shallow);
  CHECK(*shallow == 20);
  const auto deep = call_with_depth(300);
  REQUIRE_FALSE(deep);
  CHECK(deep.error().code == code::invalid_argument);
  CHECK(deep.error().message.find("nested") != std::string::npos);
  CHECK(call_with_depth(3));
}

TEST_CASE("a call to a service without replicas fails with an error that names the service") {
  node caller(lab::options_of("alone"));
  const auto reply = caller.client<lab::Bench>().echo("x").timeout(200ms).result().wait();
  REQUIRE_FALSE(reply);
  CHECK(reply.error().explain().find("lab.Bench") != std::string::npos);
  CHECK(reply.error().elapsed < 10s);
}
