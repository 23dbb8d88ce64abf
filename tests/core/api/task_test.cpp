// Tests the `task` coroutine type on its own, without actors.
#include <memory>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

#include <troupe/task.hpp>

using troupe::task;

namespace {

/// An awaitable that suspends until the test calls `open()`.
struct gate {
  std::coroutine_handle<> waiting;
  void open() { std::exchange(waiting, nullptr).resume(); }
  auto operator co_await() {
    struct awaiter {
      gate& owner;
      bool await_ready() const noexcept { return false; }
      void await_suspend(std::coroutine_handle<> frame) { owner.waiting = frame; }
      void await_resume() const noexcept {}
    };
    return awaiter{*this};
  }
};

// Counts its live instances, so that a test can detect leaked coroutine frames.
struct instance_counter {
  explicit instance_counter(int& live_count) : count(&live_count) { ++*count; }
  instance_counter(const instance_counter& other) : count(other.count) { ++*count; }
  ~instance_counter() { --*count; }
  int* count;
};

task<int> ready_value(int number) { co_return number; }

task<std::unique_ptr<std::string>> move_only() { co_return std::make_unique<std::string>("moved"); }

task<int> throwing_task() {
  throw std::runtime_error("broken");
  co_return 0;
}

task<int> sum(int depth) {
  if (depth == 0) co_return 0;
  co_return depth + co_await sum(depth - 1);
}

task<int> wait_for_gate(gate& barrier, instance_counter) {
  co_await barrier;
  co_return 7;
}

task<> outer_task(gate& barrier, int& live_count, int& result) {
  const instance_counter local(live_count);
  result = co_await wait_for_gate(barrier, instance_counter(live_count));
}

void set_flag(void* flag) { *static_cast<bool*>(flag) = true; }

}  // namespace

TEST_CASE("a task does not run until it is started and returns its value to the awaiter") {
  int result = 0;
  bool finished = false;
  auto body = [](int& out) -> task<> {
    out = co_await ready_value(5);
    out += static_cast<int>((co_await move_only())->size());
  }(result);
  CHECK(result == 0);
  body.start(set_flag, &finished);
  CHECK(result == 10);
  CHECK(finished);
  CHECK(body.done());
  CHECK_FALSE(body.failure());
}

TEST_CASE("an exception propagates to the awaiter and becomes the failure of the outermost task") {
  bool finished = false;
  std::string caught;
  auto body = [](std::string& out) -> task<> {
    try {
      (void)co_await throwing_task();
    } catch (const std::runtime_error& failure) {
      out = failure.what();
    }
    (void)co_await throwing_task();
  }(caught);
  body.start(set_flag, &finished);
  CHECK(caught == "broken");
  CHECK(finished);
  REQUIRE(body.failure());
  CHECK_THROWS_AS(std::rethrow_exception(body.failure()), std::runtime_error);
}

TEST_CASE("awaiting tasks that complete immediately does not overflow the stack") {
  int result = 0;
  bool finished = false;
  auto body = [](int& out) -> task<> {
    for (int i = 0; i < 1'000'000; ++i) out += co_await ready_value(1);
  }(result);
  body.start(set_flag, &finished);
  CHECK(result == 1'000'000);
}

TEST_CASE("tasks can be nested 1000 levels deep") {
  int result = 0;
  bool finished = false;
  auto body = [](int& out) -> task<> { out = co_await sum(1000); }(result);
  body.start(set_flag, &finished);
  CHECK(result == 500'500);
}

TEST_CASE("a suspended task runs its completion callback only after it is resumed") {
  gate barrier;
  int live_count = 0;
  int result = 0;
  bool finished = false;
  auto body = outer_task(barrier, live_count, result);
  body.start(set_flag, &finished);
  CHECK_FALSE(finished);
  CHECK_FALSE(body.done());
  CHECK(live_count > 0);
  barrier.open();
  CHECK(finished);
  CHECK(result == 7);
}

TEST_CASE("destroying a suspended task destroys its frame and the frames of the tasks that it awaits") {
  gate barrier;
  int live_count = 0;
  int result = 0;
  bool finished = false;
  {
    auto body = outer_task(barrier, live_count, result);
    body.start(set_flag, &finished);
    CHECK(live_count >= 2);
    auto moved = std::move(body);
    CHECK(body.done());  // NOLINT(bugprone-use-after-move): a moved-from task counts as done
    CHECK_FALSE(moved.done());
  }
  CHECK(live_count == 0);
  CHECK_FALSE(finished);
  { const auto never_started = outer_task(barrier, live_count, result); }
  CHECK(live_count == 0);
}
