// A FIFO queue of suspended coroutines that belong to one service. A woken coroutine is posted to the
// service's run queue instead of being resumed inline. Unlike `async_mutex`, an empty list allocates nothing,
// which matters because every active virtual actor has one.
#pragma once

#include <functional>
#include <list>

#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/runtime/run_queue.hpp>

namespace troupe::virtual_actors {

class wait_list {
 public:
  auto wait() {
    struct awaiter : internal::lazy_resumable {
      explicit awaiter(wait_list& owner) : list(owner) {}
      bool await_ready() const noexcept { return false; }
      // The type-erased handle makes the wait uninterruptible. Its callers check for a cancellation
      // themselves.
      void await_suspend(std::coroutine_handle<> handler) { list.waiters_.emplace_back(suspend(handler)); }
      void await_resume() const noexcept {}
      wait_list& list;
    };
    return awaiter(*this);
  }

  /// Wakes the first waiter. Returns false if there is none.
  bool wake_one() {
    if (waiters_.empty()) return false;
    runtime::run_queue::current()->post(std::move(waiters_.front()));
    waiters_.pop_front();
    return true;
  }
  void wake_all() {
    while (wake_one()) continue;
  }
  std::size_t size() const { return waiters_.size(); }

 private:
  std::list<std::function<void()>> waiters_;
};

}  // namespace troupe::virtual_actors
