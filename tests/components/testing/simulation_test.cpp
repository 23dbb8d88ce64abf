// Tests the deterministic simulator: replay, detection of nondeterminism, invariants, random faults and
// shrinking.
#include <chrono>
#include <random>
#include <thread>

#include <doctest/doctest.h>

#include "components/testing/shop_fixture.hpp"
#include "runtime/clock.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

void run_shop_with_faults(testing::simulation& sim) {
  start_shop(sim);
  sim.start_faults();
  run_shoppers(sim, 2, 20);
  sim.stop_faults();
  sim.wait(10s);
  sim.check(run_shoppers(sim, 2, 2) == 4, "all purchases succeed after the faults stop");
}

/// Simulates one call to a service that runs `handler`. Returns the failure, or an empty string if the run
/// passes.
std::string failure_of(const scripted_risk::script& handler) {
  return testing::simulate(
             2,
             [&](testing::simulation& sim) {
               sim.check(
                   sim.host<scripted_risk>(1, handler).assess(1).timeout(20min).result().wait().succeeded(),
                   "the call succeeds");
             })
      .run.failure.value_or("");
}

}  // namespace

TEST_CASE("the shop recovers from random faults" * doctest::test_suite("slow")) {
  CHECK(testing::simulate(20, run_shop_with_faults));
}

TEST_CASE("the same seed produces an identical trace and another seed produces a different one") {
  const auto first_run = testing::replay("7", run_shop_with_faults).run,
             second_run = testing::replay("7", run_shop_with_faults).run;
  CHECK(first_run.faults.size() > 3);
  CHECK(first_run.trace.size() > 10'000);
  CHECK((first_run.trace == second_run.trace && first_run.log == second_run.log));
  CHECK((first_run.trace != testing::replay("8", run_shop_with_faults).run.trace));
  CHECK(testing::replay("7:", run_shop_with_faults).run.faults.empty());
  CHECK_THROWS_AS((void)testing::replay("7:x", run_shop_with_faults), std::invalid_argument);
}

TEST_CASE("sleeps and offloaded work run in simulated time" * doctest::test_suite("slow")) {
  CHECK(failure_of([](context& ctx, std::uint64_t) -> task<> {
          co_await ctx.sleep(10min);
          co_await on_thread([] {});
          co_await on_pool([] {});
          if (ctx.chain_age() < 10min) ctx.fail(code::internal, "too early");
        }).empty());
}

TEST_CASE("the simulator detects sources of nondeterminism") {
  CHECK(failure_of([](context& ctx, std::uint64_t) -> task<> {
          co_return ctx.fail(code::not_found, std::to_string(std::random_device()()));
        }).starts_with("the test is not deterministic"));
  CHECK(failure_of([](context& ctx, std::uint64_t) -> task<> {
          co_return ctx.log().info("{}", std::chrono::steady_clock::now().time_since_epoch().count());
        }).starts_with("the test is not deterministic"));
  const auto threaded = testing::simulate(1, [](testing::simulation& sim) {
    const auto risk = sim.host<shop::risk_service>();
    sim.wait(1s);
    std::thread([&] { risk.assess(1).then([](const auto&) {}); }).join();
  });
  CHECK(threaded.run.failure.value_or("").starts_with("a real thread woke a node"));
}

TEST_CASE("an invariant fails at the job that violates it even if a later job restores it") {
  const auto found = testing::simulate(1, [](testing::simulation& sim) {
    auto& is_open = sim.make_fixture<bool>();
    const auto risk = sim.host<scripted_risk>(1, [&](context& ctx, std::uint64_t) -> task<> {
      is_open = true;
      co_await ctx.sleep(1ms);
      is_open = false;
    });
    sim.invariant("the door is shut", [&] { return !is_open; });
    sim.wait(5s);
    (void)risk.assess(1).result().wait();
    sim.wait(5s);
  });
  CHECK(found.run.failure.value_or("") == "check failed: the door is shut");
  CHECK((found.run.elapsed > 5s && found.run.elapsed < 7s));
}

TEST_CASE("a test that would wait forever fails") {
  const auto found = testing::replay("1", [](testing::simulation& sim) {
    sim.run(1, [](std::size_t) -> task<> { co_await std::suspend_always(); });
  });
  CHECK(found.run.failure.value_or("").find("did not finish within") != std::string::npos);
}

TEST_CASE("a caller that reaches both sides of a partition loses no calls when they suspect each other") {
  CHECK(testing::simulate(3, [](testing::simulation& sim) {
    const auto risk =
        sim.host<scripted_risk>(3, [](context& ctx, std::uint64_t) -> task<> { co_await ctx.sleep(3s); });
    sim.partition({0}, {1, 2});
    for (std::size_t i = 0; i < 12; ++i)
      sim.check(risk.assess(1).to_node(sim[i % 3].self().node).timeout(4s).result().wait().succeeded(),
                "every node responds within the timeout");
  }));
}

TEST_CASE("shrinking preserves the original failure") {
  const auto found = testing::simulate(1, [](testing::simulation& sim) {
    sim.host<shop::risk_service>(2);
    sim.start_faults({.kinds = {testing::fault::kill}});
    sim.wait(20s);
    sim.check(sim.log().find("--- killed") == std::string::npos, "no node was killed");
    sim.check(false, "an unrelated check");
  });
  CHECK(found.run.failure.value_or("").ends_with("no node was killed"));
  CHECK(found.run.faults.size() == 1);
}

TEST_CASE("random faults preserve the test's own network cut and each node's options") {
  CHECK(testing::simulate(1, [](testing::simulation& sim) {
    sim.options.log.level = "error";
    sim.host<shop::risk_service>(2);
    sim.options.log.level = "info";
    sim.cut(0, 1);
    sim.start_faults();
    sim.wait(60s);
    sim.check(sim.log().find("traffic from risk-1 restored") == std::string::npos &&
                  sim.log().find("traffic from risk-1 delayed") == std::string::npos,
              "the cut stays in place");
    sim.check(sim.log().find("info:") == std::string::npos, "restarted nodes keep their log level");
  }));
}

TEST_CASE("misusing the cluster in a handler or an invariant fails without crashing") {
  const auto found = testing::simulate(1, [](testing::simulation& sim) {
    const auto risk =
        sim.host<scripted_risk>(1, [&](context&, std::uint64_t) -> task<> { co_return sim.kill(0); });
    sim.check(!risk.assess(1).result().wait().succeeded() && sim.is_running(0),
              "a handler cannot kill a node");
    sim.invariant("the node has a name", [&] { return !sim[0].name().empty(); });
    sim.drain(0);
  });
  CHECK(found.run.failure_origin == "invariant 'the node has a name'");
}

TEST_CASE("services observe clock skew and slow nodes and packet loss") {
  CHECK(testing::simulate(1, [](testing::simulation& sim) {
    auto& wall_micros = sim.make_fixture<std::uint64_t>();
    const auto risk = sim.host<scripted_risk>(1, [&](context&, std::uint64_t) -> task<> {
      wall_micros = runtime::wall_micros();
      co_return;
    });
    sim.host<shop::catalog_service>();
    const auto time_calls = [&](const auto& risk_client) {
      const auto start_time = sim.now();
      for (int i = 0; i < 20; ++i) (void)risk_client.assess(1).timeout(10s).result().wait();
      return sim.now() - start_time;
    };
    const auto remote_client = sim[1].client<shop::Risk>();
    sim.check(time_calls(remote_client) < 200ms, "calls are fast without faults");
    const auto earlier_wall_micros = wall_micros;
    sim.skew_clock(0, 50s);
    sim.slow_down(0, 20ms);
    sim.check(time_calls(risk) >= 400ms && wall_micros - earlier_wall_micros > to_micros(50s),
              "the node is slow and its clock is ahead");
    sim.slow_down(0, 0s);
    sim.impair(1, 0, {.drop_percent = 30});
    sim.check(time_calls(remote_client) >= 400ms, "packet loss delays calls");
  }));
}
