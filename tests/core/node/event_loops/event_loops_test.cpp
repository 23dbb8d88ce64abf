// Tests that a node spreads its work over several event loops, and still behaves as one node.
#include <memory>
#include <set>
#include <string>
#include <thread>

#include <troupe/interceptor.hpp>
#include <troupe/testing/simulation.hpp>

#include "core/node/event_loops/probe.hpp"
#include "support/service_metrics.hpp"

using namespace loops;

namespace {

constexpr std::array all_placements = {placement::event_loop, placement::pool, placement::thread,
                                       placement::per_loop};

/// Returns the loops on which the handlers ran for one call from each of the client's routers.
std::set<int> handler_loops(two_nodes& nodes) {
  std::set<int> found;
  for (std::size_t loop = 0; loop < loop_count; ++loop) {
    const auto reply = nodes.send_from(loop, nodes.stub.locate()).get();
    found.insert(*reply);
  }
  return found;
}

/// Records the loop on which each step of the latest call ran, and makes a call of its own.
struct loop_recorder final : client_interceptor {
  task<> intercept(context& ctx, intercepted_call& intercepted) override {
    ++calls;
    first_loop = net::event_loop::current()->index();
    const auto nested = co_await ctx.client<Probe>().locate(ctx).result();
    if (!nested) co_return intercepted.fail(nested.error().code, nested.error().message);
    co_await ctx.sleep(1ms);
    co_await intercepted.proceed();
    last_loop = net::event_loop::current()->index();
  }

  std::atomic<std::size_t> calls{0}, first_loop{0}, last_loop{0};
};

template <class Response>
bool fails_with(const Response& reply, const std::string& text) {
  return !reply && reply.error().explain().find(text) != std::string::npos;
}

}  // namespace

TEST_CASE("a per_loop service handles each connection on a different loop") {
  two_nodes nodes({.runs_on = placement::per_loop});
  CHECK(nodes.state.constructions == 4);
  CHECK(handler_loops(nodes) == std::set{0, 1, 2, 3});
}

TEST_CASE("an event_loop service has one instance, which stays on the first loop") {
  two_nodes nodes({.runs_on = placement::event_loop});
  CHECK(nodes.state.constructions == 1);
  CHECK(handler_loops(nodes) == std::set{0});
}

TEST_CASE("the callbacks of the application's own threads all run on the first loop") {
  std::atomic<int> on_first_loop{0};
  two_nodes nodes({});
  for (int i = 0; i < 8; ++i)
    std::thread([&] {
      nodes.stub.locate().then([&](auto) { on_first_loop += net::event_loop::current()->index() == 0; });
    }).join();
  CHECK(eventually([&] { return on_first_loop == 8; }));
}

TEST_CASE("client interceptors run on the caller's loop, and skip their own calls on every loop") {
  const auto recorder = std::make_shared<loop_recorder>();
  auto caller_options = make_options();
  caller_options.interceptors.client = {recorder};
  two_nodes nodes({.runs_on = placement::per_loop}, make_options(), caller_options);
  for (std::size_t loop = 0; loop < loop_count; ++loop) {
    recorder->calls = 0;
    REQUIRE(nodes.send_from(loop, nodes.stub.locate()).get());
    CHECK(recorder->calls.load() == 1);
    CHECK(recorder->first_loop.load() == loop);
    CHECK(recorder->last_loop.load() == loop);
  }
  // Each router has its own connection, so this shows that the calls did not all go through one router.
  CHECK(handler_loops(nodes).size() == loop_count);
  REQUIRE(nodes.stub.locate().result().wait());
  CHECK(recorder->first_loop.load() == 0);
}

TEST_CASE("one connection can use all of max_in_flight, and other loops cannot exceed it") {
  two_nodes nodes({.max_in_flight = 8});
  for (int i = 0; i < 8; ++i) (void)nodes.hold(1);
  REQUIRE(eventually([&] { return nodes.state.held == 8; }));
  for (std::size_t loop = 0; loop < loop_count; ++loop)
    CHECK(fails_with(nodes.hold(loop).get(), "in_flight_limit"));
}

TEST_CASE("the limit on the memory of requests applies to the whole node") {
  auto options = make_options();
  options.max_memory_bytes = 15u << 20;
  tune(options).server.max_peer_bytes = 224u << 20;
  two_nodes nodes({.runs_on = placement::per_loop}, options);
  auto first = nodes.hold(0, 3u << 20);
  REQUIRE(eventually([&] { return nodes.state.held == 1; }));
  CHECK(fails_with(nodes.hold(1, 3u << 20).get(), "memory_limit"));
  nodes.state.release = true;
  CHECK(first.get());
  CHECK(nodes.hold(2, 3u << 20).get());
}

TEST_CASE("a rate limit applies to the whole node") {
  for (const auto runs_on : all_placements) {
    two_nodes nodes({.runs_on = runs_on, .rate_limit = 0.001, .rate_limit_burst = 10});
    std::size_t admitted = loop_count;  // the fixture's calls
    for (std::size_t i = 0; i < 20; ++i)
      admitted += nodes.send_from(i % loop_count, nodes.stub.locate()).get() ? 1 : 0;
    CHECK(admitted == 10);
  }
}

TEST_CASE("the rate limit of a traffic policy applies to the whole node until it is removed") {
  for (const auto runs_on : all_placements) {
    CAPTURE(to_string(runs_on));
    two_nodes nodes({.runs_on = runs_on});
    const auto count_admitted_with = [&](const std::string& settings) {
      REQUIRE(node_access(nodes.server).apply_traffic_policies("[service.\"loops.Probe\"]\n" + settings));
      // Each server handles this request after the change.
      REQUIRE(two_nodes::local_admin(nodes.server).services().result().wait());
      std::vector<std::future<response<std::int32_t>>> replies;
      for (std::size_t i = 0; i < 20; ++i)
        replies.push_back(nodes.send_from(i % loop_count, nodes.stub.locate()));
      return std::ranges::count_if(replies, [](auto& reply) { return static_cast<bool>(reply.get()); });
    };
    CHECK(count_admitted_with("rate_limit = 0.001\nrate_limit_burst = 10") == 10);
    CHECK(count_admitted_with("") == 20);
  }
}

TEST_CASE("a burst that fits into its timeout is served in full, and counted once in the statistics") {
  for (const auto runs_on : all_placements) {
    CAPTURE(to_string(runs_on));
    two_nodes nodes({.runs_on = runs_on});
    std::vector<std::future<response<std::int32_t>>> replies;
    for (std::size_t i = 0; i < 4000; ++i)
      replies.push_back(nodes.send_from(i % loop_count, nodes.stub.locate()));
    CHECK(std::ranges::all_of(replies, [](auto& reply) { return static_cast<bool>(reply.get()); }));

    const auto listing = two_nodes::local_admin(nodes.server).services().result().wait();
    CHECK(listing->getServices().size() == 2);
    const auto hosted = troupe::test::service_metrics_of(nodes.server, "loops.Probe");
    CHECK(hosted.count("server_admitted_requests") == 4000 + loop_count);
    CHECK(hosted.count("server_rejected_requests") == 0);
    CHECK(hosted.count("server_requests_in_flight") == 0);
  }
}

TEST_CASE("explain covers the calls of all routers") {
  two_nodes nodes({.max_in_flight = 4});
  for (std::size_t loop = 0; loop < loop_count; ++loop) (void)nodes.hold(loop);
  REQUIRE(eventually([&] { return nodes.state.held == 4; }));
  const auto replicas = nodes.caller.explain("loops.Probe").value().candidates;
  REQUIRE(replicas.size() == 1);
  CHECK(replicas[0].in_flight == 4);
  CHECK(replicas[0].share == doctest::Approx(1));

  std::set<std::string> call_ids;
  for (std::size_t loop = 0; loop < loop_count; ++loop)
    call_ids.insert(nodes.hold(loop).get().error().call_id);
  CHECK(call_ids.size() == loop_count);
  for (const auto& id : call_ids) CHECK(node_access(nodes.caller).find_call(id));
}

TEST_CASE("another thread can read and cancel what was started on an event loop") {
  two_nodes nodes({});
  auto stream = nodes.send_from(3, nodes.stub.count(1000)).get();
  int items = 0;
  while (stream.next().wait()) ++items;
  CHECK(items == 1000);

  std::optional<pending_call> pending;
  node_access(nodes.caller).engine().loop(2).post([&] {
    pending.emplace(nodes.stub.hold({}).timeout(1h).start([](auto) {}));
  });
  node_access(nodes.caller).await_loops();
  REQUIRE(eventually([&] { return nodes.state.held == 1; }));
  pending.reset();
  CHECK(eventually([&] { return nodes.state.held == 0; }));
}

TEST_CASE("a per_loop instance restarts without affecting those on other loops") {
  two_nodes nodes({.runs_on = placement::per_loop});
  auto unaffected = nodes.hold(0);
  REQUIRE(eventually([&] { return nodes.state.held == 1; }));
  CHECK_FALSE(nodes.send_from(1, nodes.stub.crash()).get());
  CHECK(eventually([&] { return nodes.state.constructions == 5; }));
  CHECK(handler_loops(nodes).size() == loop_count);
  nodes.state.release = true;
  CHECK(unaffected.get());
}

TEST_CASE("hosting a per_loop service fails only if its first constructor throws") {
  probe_state first_fails{.failing_construction = 1}, third_fails{.failing_construction = 3};
  node server(make_options());
  CHECK_THROWS_AS(server.host<probe>({.runs_on = placement::per_loop}, &first_fails, &server), start_error);
  CHECK(first_fails.constructions == 1);
  server.host<probe>({.runs_on = placement::per_loop}, &third_fails, &server);
  CHECK(eventually([&] { return third_fails.constructions == 5; }));
}

TEST_CASE("a blocked event loop makes the node's services not ready until it runs again" *
          doctest::test_suite("slow")) {
  auto options = make_options();
  options.server.stuck_timeout = 1s;
  two_nodes nodes({}, options);
  const auto readiness = [&] { return nodes.server.members().at(0).services.at(0).readiness; };
  CHECK(readiness() == ready_state::ready);
  node_access(nodes.server).engine().loop(2).post([&] {
    (void)eventually([&] { return nodes.state.release.load(); });
  });
  CHECK(eventually([&] { return readiness() == ready_state::not_ready; }));
  nodes.state.release = true;
  CHECK(eventually([&] { return readiness() == ready_state::ready; }));
}

TEST_CASE("graceful shutdown waits for the requests on all loops") {
  for (const auto runs_on : all_placements) {
    two_nodes nodes({.runs_on = runs_on});
    std::vector<std::future<response<void>>> replies;
    for (std::size_t loop = 0; loop < loop_count; ++loop) replies.push_back(nodes.hold(loop));
    REQUIRE(eventually([&] { return nodes.state.held == 4; }));
    auto unfinished = std::async(std::launch::async, [&] { return nodes.server.stop(); });
    CHECK(unfinished.wait_for(50ms) == std::future_status::timeout);
    nodes.state.release = true;
    CHECK(unfinished.get() == 0);
    for (auto& reply : replies) CHECK(reply.get());
  }
}

TEST_CASE("a simulation with several loops and faults is deterministic" * doctest::test_suite("slow")) {
  const auto test = [](testing::simulation& sim) {
    auto* const state = &sim.make_fixture<probe_state>();
    sim.options.event_loops = loop_count;
    sim.add("back", 3, [state](node& host) {
      host.host<probe>({.runs_on = placement::per_loop, .name = "back"}, state, &host);
    });
    sim.add("front", 2, [state](node& host) { host.host<probe>({.instances = 4}, state, &host); });
    const auto front = sim.client<Probe>();
    std::set<int> used_loops;
    sim.start_faults();
    sim.run(8, [&](std::size_t) -> task<> {
      for (int i = 0; i < 30; ++i) {
        if (const auto reply = co_await front.relay("back").result()) used_loops.insert(*reply);
        co_await troupe::sleep(200ms);
      }
    });
    sim.stop_faults();
    sim.check(used_loops.size() > 1, "several loops served calls");
    sim.check(sim.eventually([&] { return front.relay("back").result().wait(); }, 1min),
              "the cluster recovers");
  };
  CHECK(testing::simulate(5, test));
  CHECK((testing::replay("7", test).run.trace == testing::replay("7", test).run.trace));
}
