// Tests the operations other than RPCs that a handler can use: work on other threads, one-time results from
// callbacks (`oneshot`), locks and spawned tasks.
#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/offload.hpp>
#include <troupe/synchronization.hpp>

#include "lab.hpp"

using namespace troupe;

namespace {

struct offload_state {
  std::atomic<int> running{0}, max_running{0}, spawned_finished{0}, cancelled{0};
  std::function<void(int)> callback;  // stands in for a callback-based library
  std::mutex mutex;
};

class offloading_service final : public lab::BenchService {
 public:
  explicit offloading_service(std::shared_ptr<offload_state> state) : state_(std::move(state)) {}

  task<RelayResults> relay(context& ctx, std::string scenario) override {
    RelayResults results;
    const auto actor_thread = std::this_thread::get_id();
    const std::string payload(100, 'w');
    if (scenario == "thread") {
      results.text = co_await on_thread(
          [actor_thread](const std::string& text) {
            return std::this_thread::get_id() != actor_thread ? text : "here";
          },
          payload);
    } else if (scenario == "pool") {
      auto work = [text = payload] { return text; };
      results.text = co_await on_pool(work);
    } else if (scenario == "compute") {
      co_await on_pool(
          [state = state_](const std::stop_token& stop) {
            ++state->running;
            while (!stop.stop_requested()) std::this_thread::sleep_for(1ms);
            ++state->cancelled;
          },
          ctx.stop_token());
    } else if (scenario == "void") {
      co_await on_thread([] {});
    } else if (scenario == "throw") {
      co_await on_thread([] { throw application_error(code::not_found, "no such file"); });
    } else if (scenario == "callback") {
      oneshot<int> done([state = state_] { ++state->cancelled; });
      {
        const std::lock_guard lock(state_->mutex);
        state_->callback = [done](int value) { done.set(value); };
      }
      results.text = std::to_string(co_await done);
    } else if (scenario == "early") {
      const oneshot<int> done([state = state_] {
        ++state->cancelled;
        throw std::runtime_error("it cannot be cancelled");
      });
      throw application_error(code::aborted, "before it was awaited");
    } else if (scenario == "lock") {
      const auto permit = co_await mutex_.lock();
      co_await run_critical_section(ctx);
    } else if (scenario == "permit") {
      const auto permit = co_await semaphore_.acquire();
      co_await run_critical_section(ctx);
    } else if (scenario == "spawn") {
      ctx.spawn(finish_and_throw(troupe::detail::context_access::channel(ctx)));
    }
    co_return results;
  }

 private:
  task<> run_critical_section(context& ctx) {
    const int running_count = ++state_->running;
    if (running_count > state_->max_running) state_->max_running = running_count;
    co_await ctx.sleep(2ms);
    --state_->running;
  }

  task<> finish_and_throw(std::shared_ptr<router::channel>) {
    co_await on_thread([] { std::this_thread::sleep_for(5ms); });
    ++state_->spawned_finished;
    throw std::runtime_error("nobody waits for this");
  }

  std::shared_ptr<offload_state> state_;
  async_mutex mutex_;
  async_semaphore semaphore_{3};
};

struct offload_fixture {
  offload_fixture() { server.host<offloading_service>({}, state); }

  std::shared_ptr<offload_state> state = std::make_shared<offload_state>();
  node server{lab::options_of("server")};
  client<lab::Bench> bench = server.client<lab::Bench>();
};

}  // namespace

TEST_CASE("offloaded work runs on another thread and returns its result or exception to the handler") {
  offload_fixture fixture;
  for (const auto* scenario : {"thread", "pool"}) {
    const auto reply = fixture.bench.relay(scenario).result().wait();
    REQUIRE_MESSAGE(reply, reply.error().explain());
    CHECK(reply->text == std::string(100, 'w'));
  }
  CHECK(fixture.bench.relay("void").result().wait());
  const auto thrown = fixture.bench.relay("throw").result().wait();
  REQUIRE_FALSE(thrown);
  CHECK(thrown.error().code == code::not_found);
}

TEST_CASE("a oneshot runs its cancel callback if it is destroyed before it is awaited") {
  offload_fixture fixture;
  CHECK(fixture.bench.relay("early").result().wait().error().code == code::aborted);
  CHECK(fixture.state->cancelled == 1);
  CHECK(fixture.bench.relay("void").result().wait());
}

TEST_CASE("a oneshot can be set from any thread and is cancelled when its service stops" *
          doctest::test_suite("slow")) {
  offload_fixture fixture;
  auto callback = [&] {
    const std::lock_guard lock(fixture.state->mutex);
    return fixture.state->callback;
  };
  std::promise<std::string> reply_text;
  fixture.bench.relay("callback").then([&](auto reply) {
    reply_text.set_value(reply ? reply->text : "failed");
  });
  REQUIRE(lab::eventually([&] { return static_cast<bool>(callback()); }));
  callback()(7);
  callback()(8);  // ignored, because the first value wins
  CHECK(reply_text.get_future().get() == "7");
  CHECK(fixture.state->cancelled == 0);

  fixture.state->callback = nullptr;
  fixture.bench.relay("callback").timeout(10s).then([](auto) {});
  REQUIRE(lab::eventually([&] { return static_cast<bool>(callback()); }));
  fixture.server.stop();
  CHECK(fixture.state->cancelled == 1);
  callback()(9);  // harmless, although the service has stopped
}

TEST_CASE("async_mutex and async_semaphore limit the number of interleaved handlers") {
  for (const auto& [scenario, expected_max] : {std::pair{"lock", 1}, {"permit", 3}}) {
    offload_fixture fixture;
    std::vector<std::promise<bool>> done(20);
    for (auto& promise : done)
      fixture.bench.relay(scenario).then(
          [&promise](auto reply) { promise.set_value(static_cast<bool>(reply)); });
    for (auto& promise : done) CHECK(promise.get_future().get());
    CHECK(fixture.state->max_running == expected_max);
  }
}

TEST_CASE("jobs of several instances that wait for a thread all run") {
  auto options = lab::options_of("server");
  options.server.max_blocking_threads = 2;
  node server(options);
  server.host<offloading_service>({.instances = 3}, std::make_shared<offload_state>());
  std::atomic<int> succeeded{0};
  for (int i = 0; i < 100; ++i)
    for (const auto* scenario : {"thread", "pool"})
      server.client<lab::Bench>().relay(scenario).timeout(1min).then(
          [&](auto reply) { succeeded += static_cast<bool>(reply); });
  CHECK(lab::eventually([&] { return succeeded == 200; }));
}

TEST_CASE("a spawned task outlives its handler and its exception does not affect the service") {
  offload_fixture fixture;
  CHECK(fixture.bench.relay("spawn").result().wait());
  CHECK(lab::eventually([&] { return fixture.state->spawned_finished == 1; }));
  CHECK(fixture.bench.relay("void").result().wait());
}

TEST_CASE("each instance of a service runs on its own thread") {
  node server(lab::options_of("server"));
  const auto state = std::make_shared<lab::bench_state>();
  lab::host_bench(server, state, {.runs_on = placement::thread, .instances = 4});
  CHECK(lab::eventually([&] { return state->constructed == 4; }));
  const auto bench = server.client<lab::Bench>();
  std::vector<std::promise<bool>> done(4);
  for (auto& promise : done)
    bench.block(lab::bench::until_released).then([&promise](auto reply) {
      promise.set_value(static_cast<bool>(reply));
    });
  CHECK(lab::eventually([&] { return state->running == 4; }));
  state->release = true;
  for (auto& promise : done) CHECK(promise.get_future().get());
}

TEST_CASE("no request waits behind a blocked instance while another is free") {
  node server(lab::options_of("server"));
  const auto state = std::make_shared<lab::bench_state>();
  lab::host_bench(server, state, {.runs_on = placement::thread, .instances = 2});
  CHECK(lab::eventually([&] { return state->constructed == 2; }));
  const auto bench = server.client<lab::Bench>();
  std::atomic<int> succeeded{0};
  const auto count = [&](auto reply) { succeeded += static_cast<bool>(reply); };
  bench.block(lab::bench::until_released).then(count);
  REQUIRE(lab::eventually([&] { return state->running == 1; }));
  for (int i = 0; i < 20; ++i) bench.block(1).then(count);
  CHECK(lab::eventually([&] { return succeeded == 20; }));
  state->release = true;
  CHECK(lab::eventually([&] { return succeeded == 21; }));
}

TEST_CASE("handlers run while on_pool jobs occupy all of their threads, and the jobs stop with their calls") {
  const auto state = std::make_shared<offload_state>();
  auto options = lab::options_of("server");
  options.pool_threads = 2;
  node server(options);
  server.host<offloading_service>({}, state);
  const auto bench = server.client<lab::Bench>();
  std::vector<pending_call> computations;
  computations.reserve(2);
  for (int i = 0; i < 2; ++i) computations.push_back(bench.relay("compute").timeout(1min).start([](auto) {}));
  REQUIRE(lab::eventually([&] { return state->running == 2; }));
  // A new service is constructed on the worker pool.
  server.host<offloading_service>({.name = "other"}, state);
  CHECK(server.client<lab::Bench>("other").relay("thread").timeout(10s).result().wait());
  CHECK(state->cancelled == 0);
  computations.clear();
  CHECK(lab::eventually([&] { return state->cancelled == 2; }));
}
