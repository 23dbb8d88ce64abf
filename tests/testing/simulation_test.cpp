#include <chrono>
#include <random>
#include <thread>

#include <doctest/doctest.h>

#include "runtime/clock.hpp"
#include "testing/shop_fixture.hpp"
#include "virtual_actors/cell.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

void disturbed_shop(testing::simulation& in) {
  open_shop(in);
  in.start_faults();
  go_shopping(in, 2, 20);
  in.stop_faults();
  in.wait(10s);
  in.check(go_shopping(in, 2, 2) == 4, "all is bought once the faults are over");
}

/// Of one call to a service with that handler.
std::string problem_of(const scripted_risk::script& handler) {
  return testing::simulate(2,
                           [&](testing::simulation& in) {
                             in.check(in.host<scripted_risk>(1, handler).assess(1).timeout(20min).wait(),
                                      "it answers");
                           })
      .run.failure.value_or("");
}

}  // namespace

TEST_CASE("the shop gets over any faults") { CHECK(testing::simulate(20, disturbed_shop)); }

TEST_CASE("a seed gives the same trace, byte for byte, and another seed another") {
  const auto once = testing::replay("7", disturbed_shop).run,
             again = testing::replay("7", disturbed_shop).run;
  CHECK(once.faults.size() > 3);
  CHECK(once.trace.size() > 10'000);
  CHECK((once.trace == again.trace && once.log == again.log));
  CHECK((once.trace != testing::replay("8", disturbed_shop).run.trace));
  CHECK(testing::replay("7:", disturbed_shop).run.faults.empty());
  CHECK_THROWS_AS((void)testing::replay("7:x", disturbed_shop), std::invalid_argument);
}

TEST_CASE("sleeps, and work on threads and on the pool, are simulated") {
  CHECK(problem_of([](context& ctx, std::uint64_t) -> task<> {
          co_await ctx.sleep(10min);
          co_await on_thread([] {});
          co_await on_pool([] {});
          if (ctx.chain_age() < 10min) ctx.fail(code::internal, "too early");
        }).empty());
}

TEST_CASE("what no seed repeats is found") {
  CHECK(problem_of([](context& ctx, std::uint64_t) -> task<> {
          co_return ctx.fail(code::not_found, std::to_string(std::random_device()()));
        }).starts_with("the test does not repeat itself"));
  CHECK(problem_of([](context& ctx, std::uint64_t) -> task<> {
          co_return ctx.log().info("{}", std::chrono::steady_clock::now().time_since_epoch().count());
        }).starts_with("the test does not repeat itself"));
  const auto threaded = testing::simulate(1, [](testing::simulation& in) {
    const auto risk = in.host<shop::risk_service>();
    in.wait(1s);
    std::thread([&] { risk.assess(1).then([](const auto&) {}); }).join();
  });
  CHECK(threaded.run.failure.value_or("").starts_with("another thread"));
}

TEST_CASE("an invariant fails at the turn that breaks it, though the next one mends it") {
  const auto found = testing::simulate(1, [](testing::simulation& in) {
    auto& is_open = in.make_fixture<bool>();
    const auto risk = in.host<scripted_risk>(1, [&](context& ctx, std::uint64_t) -> task<> {
      is_open = true;
      co_await ctx.sleep(1ms);
      is_open = false;
    });
    in.invariant("the door is shut", [&] { return !is_open; });
    in.wait(5s);
    (void)risk.assess(1).wait();
    in.wait(5s);
  });
  CHECK(found.run.failure.value_or("") == "it does not hold that the door is shut");
  CHECK((found.run.elapsed > 5s && found.run.elapsed < 7s));
}

TEST_CASE("a test that would wait for ever fails") {
  const auto found = testing::replay("1", [](testing::simulation& in) {
    in.run(1, [](std::size_t) -> task<> { co_await std::suspend_always(); });
  });
  CHECK(found.run.failure.value_or("").find("has not come within") != std::string::npos);
}

TEST_CASE("no save of a virtual actor is lost, whatever befalls whole nodes") {
  CHECK(testing::simulate(5, [](testing::simulation& in) {
    const auto cells = in.host<cell>(4, testing::node_name);
    in.start_faults();
    in.run(4, [&](std::size_t user) -> task<> {
      std::uint64_t last = 0;
      std::set<std::uint64_t> unanswered;
      for (std::uint64_t value = 1; value <= 60; ++value) {
        co_await in.sleep(in.random.below(500) * 1ms);
        const auto reply = co_await cells.swap(static_cast<std::int64_t>(user), value);
        if (!reply) {
          unanswered.insert(value);
          continue;
        }
        in.check(reply->getBefore() == last || unanswered.erase(reply->getBefore()) == 1,
                 "a swap gives what was saved last");
        last = value;
      }
    });
    in.stop_faults();
    in.check(in.eventually([&] { return cells.get(0).wait(); }), "actors answer again");
  }));
}

TEST_CASE("who reaches both sides of a partition loses no call by what they say of each other") {
  CHECK(testing::simulate(3, [](testing::simulation& in) {
    const auto risk =
        in.host<scripted_risk>(3, [](context& ctx, std::uint64_t) -> task<> { co_await ctx.sleep(3s); });
    in.partition({0}, {1, 2});
    for (std::size_t i = 0; i < 12; ++i)
      in.check(risk.assess(1).to_node(in[i % 3].self().node).timeout(4s).wait(), "each answers at once");
  }));
}

TEST_CASE("shrinking does not trade a failure for another") {
  const auto found = testing::simulate(1, [](testing::simulation& in) {
    in.host<shop::risk_service>(2);
    in.start_faults({.kinds = {testing::fault::kill}});
    in.wait(20s);
    in.check(in.log().find("is killed") == std::string::npos, "all live");
    in.check(false, "another thing");
  });
  CHECK(found.run.failure.value_or("").ends_with("all live"));
  CHECK(found.run.faults.size() == 1);
}

TEST_CASE("random faults leave the test's own cut, and a node's own options") {
  CHECK(testing::simulate(1, [](testing::simulation& in) {
    in.options.log.level = "error";
    in.host<shop::risk_service>(2);
    in.options.log.level = "info";
    in.cut(0, 1);
    in.start_faults();
    in.wait(60s);
    in.check(in.log().find("hears risk-1") == std::string::npos, "it stays cut");
    in.check(in.log().find("info:") == std::string::npos, "they stay quiet");
  }));
}

TEST_CASE("what handlers and invariants must not do fails the run, and no more") {
  const auto found = testing::simulate(1, [](testing::simulation& in) {
    const auto risk =
        in.host<scripted_risk>(1, [&](context&, std::uint64_t) -> task<> { co_return in.kill(0); });
    in.check(!risk.assess(1).wait() && in.is_running(0), "a handler kills nobody");
    in.invariant("it has a name", [&] { return !in[0].name().empty(); });
    in.drain(0);
  });
  CHECK(found.run.failure_origin == "the invariant that it has a name");
}

TEST_CASE("a wrong clock, a slow node and a way that loses are felt by services") {
  CHECK(testing::simulate(1, [](testing::simulation& in) {
    auto& wall = in.make_fixture<std::uint64_t>();
    const auto risk = in.host<scripted_risk>(1, [&](context&, std::uint64_t) -> task<> {
      wall = runtime::wall_micros();
      co_return;
    });
    in.host<shop::catalog_service>();
    const auto time_of = [&](const auto& asked) {
      const auto began = in.now();
      for (int i = 0; i < 20; ++i) (void)asked.assess(1).timeout(10s).wait();
      return in.now() - began;
    };
    const auto neighbour = in[1].client<shop::Risk>();
    in.check(time_of(neighbour) < 200ms, "all is quick at first");
    const auto before = wall;
    in.skew_clock(0, 50s);
    in.slow_down(0, 20ms);
    in.check(time_of(risk) >= 400ms && wall - before > to_micros(50s), "it is slow, and ahead");
    in.slow_down(0, 0s);
    in.impair(1, 0, {.drop_percent = 30});
    in.check(time_of(neighbour) >= 400ms, "losses hold calls up");
  }));
}
