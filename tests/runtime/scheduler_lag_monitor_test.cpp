// Tests the scheduler lag monitor, which measures how long a job waits for a worker thread.
#include "runtime/scheduler_lag_monitor.hpp"

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <thread>

#include <caf/scheduler/abstract_coordinator.hpp>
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

/// A job that occupies its worker thread until `release` becomes ready.
class blocking_job final : public caf::ref_counted, public caf::resumable {
 public:
  explicit blocking_job(std::shared_future<void> release) : release_(std::move(release)) {}
  resume_result resume(caf::execution_unit*, std::size_t) override {
    started.set_value();
    release_.wait();
    return done;
  }
  void intrusive_ptr_add_ref_impl() override { ref(); }
  void intrusive_ptr_release_impl() override { deref(); }

  std::promise<void> started;

 private:
  std::shared_future<void> release_;
};

template <class Enqueue>
void occupy_worker(std::shared_future<void> release, Enqueue enqueue) {
  auto job = caf::make_counted<blocking_job>(std::move(release));
  auto started = job->started.get_future();
  job->ref();
  enqueue(job.get());
  started.get();
}

/// Simulates an overloaded service: an actor that takes 10 ms each time it is scheduled, and always has more
/// work ready.
class busy_actor final : public pinned_actor {
 public:
  using pinned_actor::pinned_actor;

 private:
  void begin() override { make_waker()(); }
  void turn() override {
    make_waker()();
    std::this_thread::sleep_for(10ms);
    if (++turns_ == 60) quit();
  }
  int turns_ = 0;
};

}  // namespace

TEST_CASE("the monitor reports lag only while all pool workers are busy") {
  actor_runtime engine(2);
  auto& monitor = engine.lag_monitor();
  const auto enqueue = [&](caf::resumable* job) { engine.system().scheduler().enqueue(job); };
  std::promise<void> release_first, release_second;
  const auto is_lagging = [&] { return monitor.sample(runtime::now()) > 100ms; };
  occupy_worker(release_first.get_future().share(), enqueue);
  for (int i = 0; i < 30; ++i) {
    (void)is_lagging();
    std::this_thread::sleep_for(5ms);
  }
  CHECK(eventually([&] { return !is_lagging(); }));
  occupy_worker(release_second.get_future().share(), enqueue);
  CHECK(eventually(is_lagging));
  release_first.set_value();
  CHECK(eventually([&] { return !is_lagging(); }));
  release_second.set_value();
}

TEST_CASE("the monitor reports lag only while all dedicated threads are busy") {
  actor_runtime engine(1);
  auto& monitor = engine.lag_monitor();
  std::promise<void> release_first, release_second;
  const auto is_lagging = [&] { return monitor.sample(runtime::now()) > 100ms; };
  auto first = std::make_unique<dedicated_thread>(engine.system(), monitor);
  auto second = std::make_unique<dedicated_thread>(engine.system(), monitor);
  occupy_worker(release_first.get_future().share(), [&](caf::resumable* job) { first->exec_later(job); });
  for (int i = 0; i < 30; ++i) {
    (void)is_lagging();
    std::this_thread::sleep_for(5ms);
  }
  CHECK(eventually([&] { return !is_lagging(); }));
  occupy_worker(release_second.get_future().share(), [&](caf::resumable* job) { second->exec_later(job); });
  CHECK(eventually(is_lagging));
  release_second.set_value();
  second.reset();
  CHECK(eventually(is_lagging));  // only the blocked thread remains
  release_first.set_value();
  CHECK(eventually([&] { return !is_lagging(); }));
}

TEST_CASE("an actor that is always busy yields its thread after a few turns") {
  actor_runtime engine(1);
  auto& monitor = engine.lag_monitor();
  dedicated_thread thread(engine.system(), monitor);
  const auto thread_actor = spawn_pinned<busy_actor>(engine.system(), &thread);
  const auto pool_actor = spawn_pinned<busy_actor>(engine.system(), nullptr);
  duration max_lag{0};
  for (int i = 0; i < 40; ++i) {
    max_lag = std::max(max_lag, monitor.sample(runtime::now()));
    std::this_thread::sleep_for(10ms);
  }
  CHECK(max_lag < 250ms);
  engine.wait_for_exit({thread_actor, pool_actor});
}
