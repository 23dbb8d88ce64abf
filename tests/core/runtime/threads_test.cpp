// Tests the handling of uncaught exceptions on framework threads, and the thread pool for blocking work.
#include <atomic>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include "base/os/thread.hpp"
#include "base/os/thread_pool.hpp"
#include "eventually.hpp"
#include "runtime/actor_runtime.hpp"
#include "support/forked.hpp"
#include "support/no_new_threads.hpp"

using namespace troupe;
using test::eventually;

namespace {

void throw_test_error() { throw std::runtime_error("test error"); }

void check_aborts(const std::string& component, const std::function<void(runtime::actor_runtime&)>& provoke) {
  const auto child = test::run_forked([&] {
    runtime::actor_runtime engine;
    provoke(engine);
    std::this_thread::sleep_for(20s);
    ::_exit(0);
  });
  CAPTURE(child.stderr_text);
  CHECK(child.aborted);
  CHECK(child.stderr_text.find("the " + component + " of this node failed: test error") != std::string::npos);
}

struct blocked_jobs {
  std::function<void()> job() {
    return [this] {
      ++started;
      eventually([this] { return released.load(); });
      ++finished;
    };
  }

  std::atomic<int> started{0}, finished{0};
  std::atomic<bool> released{false};
};

}  // namespace

TEST_CASE("an uncaught exception on a framework thread is reported and aborts the process") {
  check_aborts("test thread", [](auto&) { os::start_thread("test thread", throw_test_error).join(); });
  check_aborts("event loop", [](auto& engine) { engine.loop().post([] { throw_test_error(); }); });
  check_aborts("worker pool", [](auto& engine) { engine.pool().post(throw_test_error); });
  check_aborts("thread for blocking work",
               [](auto& engine) { (void)engine.make_run_queue()->blocking_pool->submit(throw_test_error); });
}

TEST_CASE_FIXTURE(blocked_jobs,
                  "the thread pool rejects jobs while its threads and queue are full and then recovers") {
  os::thread_pool pool({.max_threads = 3});
  for (int i = 0; i < 5; ++i) CHECK(pool.submit(job()));
  CHECK(eventually([&] { return started == 3; }));
  released = true;
  CHECK(eventually([&] { return finished == 5; }));
  CHECK(pool.submit(job()));
}

TEST_CASE_FIXTURE(blocked_jobs, "destroying the thread pool joins running jobs and discards queued ones") {
  {
    os::thread_pool pool({.max_threads = 1});
    CHECK(pool.submit(job()));
    CHECK(eventually([&] { return started == 1; }));
    // The pool's destructor discards the queued second job. That destroys this guard, which unblocks the
    // running first job.
    std::shared_ptr<void> release_when_discarded(nullptr, [this](void*) { released = true; });
    CHECK(pool.submit([this, guard = std::move(release_when_discarded)] { ++started; }));
  }
  CHECK(started == 1);
  CHECK(finished == 1);
}

TEST_CASE_FIXTURE(blocked_jobs, "the thread pool logs and survives a failure to create threads") {
  int logged = 0;
  os::thread_pool pool({.max_threads = 4, .log_error = [&](const std::string&) { ++logged; }});
  {
    const test::no_new_threads limit;
    CHECK(pool.submit(job()).error().message.starts_with("cannot start the thread for blocking work"));
  }
  CHECK(pool.submit(job()));
  {
    const test::no_new_threads limit;
    CHECK(pool.submit(job()));  // queued for the existing thread
    CHECK(pool.submit(job()));
  }
  released = true;
  CHECK(eventually([&] { return finished == 3; }));
  CHECK(logged == 2);
}
