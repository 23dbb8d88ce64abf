// Tests the scheduler lag monitor, which measures how long a job waits for an executor.
#include "runtime/scheduler_lag_monitor.hpp"

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <thread>

#include <doctest/doctest.h>

#include "eventually.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/clock.hpp"
#include "runtime/dedicated_thread.hpp"
#include "runtime/pinned_actor.hpp"

namespace {

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::runtime;
using test::eventually;

/// Occupies one thread of `executor` until `release` becomes ready.
void occupy_worker(const std::shared_future<void>& release, os::executor& executor) {
  const auto started = std::make_shared<std::promise<void>>();
  const auto has_started = started->get_future();
  executor.post([started, release] {
    started->set_value();
    release.wait();
  });
  has_started.wait();
}

/// Simulates an overloaded service: an actor that takes 10 ms each time it is scheduled, and always has more
/// work ready.
class busy_actor final : public pinned_actor {
  void run_batch() override {
    make_waker()();
    std::this_thread::sleep_for(10ms);
    if (++turns_ == 60) quit();
  }
  int turns_ = 0;
};

}  // namespace

TEST_CASE("the monitor reports lag while any further event loop is busy") {
  actor_runtime engine({.event_loops = 3});
  std::promise<void> release;
  const auto is_lagging = [&] { return engine.lag_monitor().sample(runtime::now()) > 100ms; };
  occupy_worker(release.get_future().share(), engine.loop(2));
  CHECK(eventually(is_lagging));
  release.set_value();
  CHECK(eventually([&] { return !is_lagging(); }));
}

TEST_CASE("an actor that is always busy yields its thread after a few turns") {
  actor_runtime engine;
  dedicated_thread thread;
  scheduler_lag_monitor monitor;
  monitor.add(thread);
  monitor.add(engine.pool());
  const auto thread_actor = engine.spawn<busy_actor>(thread);
  const auto pool_actor = engine.spawn<busy_actor>(engine.pool());
  duration max_lag{0};
  for (int i = 0; i < 40; ++i) {
    max_lag = std::max(max_lag, monitor.sample(runtime::now()));
    std::this_thread::sleep_for(10ms);
  }
  CHECK(max_lag < 250ms);
  thread_actor->wait_for_exit();
  pool_actor->wait_for_exit();
}
