// Suspends a coroutine for some time without blocking its thread.
//
//   co_await troupe::sleep(20ms);
#pragma once

#include <memory>

#include <troupe/base/time.hpp>
#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/runtime/run_queue.hpp>

namespace troupe {

namespace internal {

class [[nodiscard("nothing waits until you co_await this")]] sleep_awaiter : public lazy_resumable {
 public:
  explicit sleep_awaiter(duration delay) : delay_(delay) {}
  sleep_awaiter(sleep_awaiter &&) noexcept = default;
  ~sleep_awaiter() {
    if (queue_) queue_->timers().cancel(timer_);
  }

  bool await_ready() const noexcept { return false; }
  void await_suspend(awaiting_coroutine waiter) {
    queue_ = runtime::run_queue::require_current("sleep()");
    timer_ = queue_->timers().add(delay_, suspend(waiter));
  }
  void await_resume() const { throw_if_interrupted(); }

 private:
  duration delay_;
  std::shared_ptr<runtime::run_queue> queue_;  // null until the coroutine suspends
  runtime::timer_table::id timer_;
};

}  // namespace internal

/// Returns an awaitable that completes after `delay`, with a resolution of 1 ms. Other handlers of the
/// service run in the meantime. A virtual actor, however, starts no other handler for the same key. In a
/// simulation, the delay passes in virtual time.
///
/// Awaiting it throws `operation_cancelled` if the request is cancelled, and `std::logic_error` outside a
/// service.
inline internal::sleep_awaiter sleep(duration delay) { return internal::sleep_awaiter(delay); }

}  // namespace troupe
