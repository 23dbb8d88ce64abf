// Tests that short turns run on the event loop's thread, and that one that blocks does not stop the loop.
#include "actors/adaptive_executor.hpp"

#include <atomic>
#include <functional>
#include <future>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "core/net/loop_fixture.hpp"
#include "eventually.hpp"

namespace {

using namespace troupe;

class lending_fixture : public net::loop_fixture {
 protected:
  /// Posts `job` from the loop. Returns true if the loop has lent its thread, and false if the pool has got
  /// the job, in which case the job never runs.
  bool is_lent(const std::function<void()>& job = [] {}) {
    return on_loop([&] {
      const auto before = pool.jobs;
      executor.post(job);
      return pool.jobs == before;
    });
  }
  /// Repeats `is_lent` until the second thread is ready.
  void lend(const std::function<void()>& job) {
    REQUIRE(test::eventually([&] { return is_lent(job); }));
  }
  void record_short_turns() {
    for (int i = 0; i < 16; ++i) executor.record_turn(5us);
  }

  struct counting_pool final : os::executor {
    void post(std::function<void()>) override { ++jobs; }
    int jobs = 0;
  } pool;
  runtime::adaptive_executor executor{pool};
};

}  // namespace

TEST_CASE_FIXTURE(lending_fixture, "only a service whose recent turns were short borrows the loop's thread") {
  CHECK_FALSE(is_lent());
  record_short_turns();
  std::promise<bool> was_on_loop;
  lend([&] { was_on_loop.set_value(net::event_loop::current() != nullptr); });
  CHECK_FALSE(was_on_loop.get_future().get());
  const auto before = pool.jobs;
  executor.post([] {});  // from another thread
  CHECK(pool.jobs == before + 1);
  executor.record_turn(1ms);
  CHECK_FALSE(is_lent());
}

TEST_CASE_FIXTURE(lending_fixture, "a service that blocks now and then does not keep borrowing the thread") {
  record_short_turns();
  lend([] {});
  for (int miss = 0; miss < 100; ++miss) {
    executor.record_turn(3ms);
    record_short_turns();
    CHECK_FALSE(is_lent());
  }
  for (int i = 0; i < 3000; ++i) executor.record_turn(5us);
  lend([] {});
  executor.reset();
  CHECK_FALSE(is_lent());
}

TEST_CASE_FIXTURE(lending_fixture,
                  "the loop continues while a job blocks its thread, and lends it again later") {
  record_short_turns();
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

TEST_CASE_FIXTURE(lending_fixture,
                  "the loop has one owner at a time when jobs end just as it is taken over") {
  record_short_turns();
  int events = 0;  // not atomic, so that ThreadSanitizer checks the change of ownership
  for (int micros = 1500; micros < 4500; micros += 15) {
    lend([micros] { std::this_thread::sleep_for(std::chrono::microseconds(micros)); });
    on_loop([&] { ++events; });
  }
  CHECK(events == 200);
}
