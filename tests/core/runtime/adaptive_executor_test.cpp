// Tests that short runs run on the event loop's thread, and that one that blocks does not stop the loop.
#include "runtime/adaptive_executor.hpp"

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <queue>
#include <thread>

#include <doctest/doctest.h>

#include "core/net/loop_fixture.hpp"
#include "eventually.hpp"

namespace {

using namespace troupe;

class lending_fixture : public net::loop_fixture {
 protected:
  lending_fixture() {
    executor.send_to_pool = [this] { ++pool_runs; };
    executor.run_in_place = [this] { take_job()(); };
  }
  ~lending_fixture() { loop().stop(); }

  /// Wakes the actor from the loop. Returns true if the loop has lent its thread, in which case `job` runs.
  bool is_lent(const std::function<void()>& job = [] {}) {
    return on_loop([&] {
      const int before = pool_runs;
      executor.schedule();
      if (pool_runs != before) return false;
      const std::lock_guard lock(mutex);
      jobs.push(job);
      return true;
    });
  }
  std::function<void()> take_job() {
    const std::lock_guard lock(mutex);
    auto job = std::move(jobs.front());
    jobs.pop();
    return job;
  }
  /// Repeats `is_lent` until the standby thread is ready.
  void lend(const std::function<void()>& job) {
    REQUIRE(test::eventually([&] { return is_lent(job); }));
  }
  void record_short_runs() {
    for (int i = 0; i < 16; ++i) executor.record_run(5us);
  }

  std::mutex mutex;  // guards `jobs`
  std::queue<std::function<void()>> jobs;
  std::atomic<int> pool_runs = 0;
  const std::shared_ptr<runtime::adaptive_executor> owner =
      std::make_shared<runtime::adaptive_executor>(loop());
  runtime::adaptive_executor& executor = *owner;
};

}  // namespace

TEST_CASE_FIXTURE(lending_fixture, "only a service whose recent runs were short borrows the loop's thread") {
  CHECK_FALSE(is_lent());
  record_short_runs();
  std::promise<bool> was_on_loop;
  lend([&] { was_on_loop.set_value(net::event_loop::current() != nullptr); });
  CHECK_FALSE(was_on_loop.get_future().get());
  executor.record_run(1ms);
  CHECK_FALSE(is_lent());
}

TEST_CASE_FIXTURE(lending_fixture, "cold runs and one preempted run do not send a service to the pool") {
  for (int i = 0; i < 100; ++i) executor.record_run(200us);
  executor.record_run(50ms);
  lend([] {});
  executor.record_run(50ms);
  CHECK_FALSE(is_lent());
}

TEST_CASE_FIXTURE(lending_fixture, "a result from another thread resumes the service without a pool thread") {
  record_short_runs();
  std::atomic<int> runs = 0;
  executor.run_in_place = [&] { ++runs; };
  // The pool gets the runs until the standby thread is ready.
  CHECK(test::eventually([&] {
    executor.schedule();
    return runs > 0;
  }));
  loop().stop();
}

TEST_CASE_FIXTURE(lending_fixture,
                  "a service that blocks in one of 100 runs moves to the pool, and recovers") {
  for (int miss = 0; miss < 30; ++miss) {
    for (int i = 0; i < 99; ++i) executor.record_run(5us);
    if (miss >= 2) CHECK_FALSE(is_lent());
    executor.record_run(20ms);
  }
  for (int i = 0; i < 2000; ++i) executor.record_run(5us);
  lend([] {});
}

TEST_CASE_FIXTURE(lending_fixture, "a service that blocks now and then does not keep borrowing the thread") {
  record_short_runs();
  lend([] {});
  for (int miss = 0; miss < 100; ++miss) {
    executor.record_run(3ms);
    record_short_runs();
    CHECK_FALSE(is_lent());
  }
  for (int i = 0; i < 80; ++i) executor.record_run(5us);
  lend([] {});
}

TEST_CASE_FIXTURE(lending_fixture,
                  "the loop continues while a job blocks its thread, and lends it again later") {
  record_short_runs();
  for (int round = 0; round < 5; ++round) {
    std::promise<std::thread::id> started;
    std::promise<void> release;
    lend([&started, released = release.get_future().share()] {
      started.set_value(std::this_thread::get_id());
      released.wait();
    });
    const auto blocked_thread = started.get_future().get();
    CHECK(on_loop([] { return std::this_thread::get_id(); }) != blocked_thread);
    CHECK_FALSE(is_lent());  // no third thread could take over
    release.set_value();
  }
}

// On another thread, the loop would build a second heap, because each thread has its own malloc arena.
TEST_CASE_FIXTURE(lending_fixture, "the loop returns to its own thread when the blocking job has ended") {
  record_short_runs();
  const auto loop_thread = [this] { return on_loop([] { return std::this_thread::get_id(); }); };
  const auto own_thread = loop_thread();
  std::promise<void> release;
  lend([released = release.get_future().share()] { released.wait(); });
  CHECK(test::eventually([&] { return loop_thread() != own_thread; }));
  release.set_value();
  CHECK(test::eventually([&] { return loop_thread() == own_thread; }));
}

TEST_CASE_FIXTURE(lending_fixture,
                  "a loop that is stopped while a job blocks still runs what the job posts") {
  record_short_runs();
  std::promise<void> started;
  bool has_finished = false;
  lend([&] {
    started.set_value();
    std::this_thread::sleep_for(10 * net::standby::check_interval);
    loop().post([&] { has_finished = true; });
  });
  started.get_future().wait();
  loop().stop();
  CHECK(has_finished);
}

TEST_CASE_FIXTURE(lending_fixture,
                  "the loop has one owner at a time when jobs end just as it is taken over") {
  record_short_runs();
  int events = 0;  // not atomic, so that ThreadSanitizer checks the change of ownership
  for (int micros = 2500; micros < 5500; micros += 15) {
    lend([micros] { std::this_thread::sleep_for(std::chrono::microseconds(micros)); });
    on_loop([&] { ++events; });
  }
  CHECK(events == 200);
}
