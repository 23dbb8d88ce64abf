// Tests the load generator against an in-process node.
#include "load/generator.hpp"

#include <algorithm>
#include <cstdint>
#include <future>
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/troupe.hpp>

#include "components/reflection/vault.hpp"
#include "net/event_loop.hpp"
#include "node/node_access.hpp"
#include "vault.troupe.hpp"

using namespace troupe;

namespace {

/// A service whose `open` method sleeps before it responds. Its parameter `box` is the delay in milliseconds.
class slow_vault final : public vault::VaultService {
 public:
  task<OpenResults> open(context& ctx, vault::Owner owner, std::string, std::int8_t box) override {
    co_await ctx.sleep(1ms * box);
    co_return {.name = owner.name, .token = "hush"};
  }
};

struct vault_fixture {
  vault_fixture() : local_node({.log = {.level = "off"}}) {
    local_node.host<slow_vault>({});
    local_node.mark_ready();
  }

  load::report run_load(const std::string& json, load::plan load_plan) {
    const vault::params call_params(json);
    const auto start_call = [&](auto, auto done) {
      reflection::dynamic_client(local_node)
          .start(vault::open_method(), call_params.builder.asReader())
          .timeout(1min)
          .then([this, done](const auto& reply) {
            ++completed;
            done(reply);
          });
    };
    return load::generator(std::move(load_plan), start_call, runtime::now(), loop).wait();
  }

  node local_node;
  net::event_loop* loop = nullptr;
  int completed = 0;
};

}  // namespace

TEST_CASE_FIXTURE(vault_fixture, "the latency of a delayed call is measured from its scheduled time") {
  const auto report = run_load(
      R"({"box": 5})", {.scheduled_time = [](auto) { return 0ns; }, .max_in_flight = 1, .max_calls = 20});
  CHECK(report.all.calls == 20);
  CHECK(report.all.latencies.quantile(.5) >= 10 * 5ms);  // the median call queues behind nine others
  CHECK(report.schedule_lag.quantile(1) >= 19 * 5ms);
}

TEST_CASE_FIXTURE(vault_fixture,
                  "an open loop sends every scheduled call and measures only those after the warm-up") {
  SUBCASE("from its own thread") {}
  SUBCASE("from the client's event loop") { loop = &node_access(local_node).engine().loop(); }
  const auto report = run_load("{}", {.scheduled_time = [](auto number) { return duration(1ms * number); },
                                      .max_in_flight = 100,
                                      .warm_up = 10ms,
                                      .max_duration = 30ms});
  CHECK(completed == 40);
  CHECK(report.by_replica.at(node_id_of(local_node.cluster(), local_node.name())).calls == 30);
}

TEST_CASE("a generator that is slow to build calls lets its event loop handle responses in between") {
  load::plan plan{.max_in_flight = 10, .max_calls = 20};
  SUBCASE("in a closed loop") {}
  SUBCASE("in an open loop") {
    plan.scheduled_time = [](auto) { return 0ns; };
  }
  net::event_loop loop;
  int in_flight = 0, most_in_flight = 0;
  const auto start_call = [&](auto, auto done) {
    most_in_flight = std::max(most_in_flight, ++in_flight);
    std::this_thread::sleep_for(load::generator::batch_time);
    loop.post([&in_flight, done] {
      --in_flight;
      done(code::ok);
    });
  };
  const auto report = load::generator(plan, start_call, runtime::now(), &loop).wait();
  CHECK(report.all.calls == 20);
  CHECK(most_in_flight < 10);
}

TEST_CASE("the time that it takes to build a call counts as schedule lag") {
  const auto start_call = [](auto, auto done) {
    std::this_thread::sleep_for(5ms);
    done(code::ok);
  };
  const load::generator calls({.scheduled_time = load::evenly_spaced(1), .max_calls = 1}, start_call);
  CHECK(calls.wait().schedule_lag.quantile(1) >= 5ms);
}

TEST_CASE("an open loop keeps sending while no response arrives, and resumes below its limit") {
  net::event_loop own_loop;
  net::event_loop* loop = nullptr;
  SUBCASE("from its own thread") {}
  SUBCASE("from an event loop") { loop = &own_loop; }
  constexpr std::uint64_t limit = 1000;
  std::promise<load::completion> reached_limit;
  std::promise<void> resumed;
  const auto start_call = [&](auto number, auto done) {
    if (number == limit - 1) reached_limit.set_value(done);
    if (number == limit) resumed.set_value();
  };
  load::generator calls({.scheduled_time = [](auto) { return 0ns; }, .max_in_flight = limit}, start_call,
                        runtime::now(), loop);
  reached_limit.get_future().get()(code::ok);
  resumed.get_future().wait();
  const auto report = calls.finish(0s);
  CHECK(report.abandoned_calls == limit);
  CHECK(report.has_reached_max_in_flight);
}

TEST_CASE("a call without a response counts as failed, even if the response arrives after the test") {
  std::promise<load::completion> first_call;
  load::generator calls({.keep_history = true}, [&](auto, auto done) { first_call.set_value(done); });
  const auto respond = first_call.get_future().get();
  CHECK(calls.finish(0s).all.errors == 1);
  respond(code::ok);
  CHECK(calls.totals().calls == 1);
  CHECK(calls.summarize().failed == 1);
}

TEST_CASE("calls that complete immediately do not overflow the stack of a closed loop") {
  const load::generator calls({.max_calls = 100'000}, [](auto, auto done) { done(code::ok); });
  CHECK(calls.wait().all.calls == 100'000);
}

TEST_CASE("a closed loop waits for its start time") {
  const auto start_time = runtime::now() + 5ms;
  const load::generator calls(
      {.max_calls = 3}, [](auto, auto done) { done(code::ok); }, start_time);
  CHECK(calls.wait().all.calls == 3);
  CHECK(runtime::now() >= start_time);
}
