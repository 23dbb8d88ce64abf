// A FIFO queue of suspended coroutines that belong to one service. A woken coroutine is posted to the
// service's run queue instead of being resumed inline. Unlike `async_mutex`, an empty list allocates nothing,
// which matters because every active virtual actor has one.
#pragma once

#include <functional>
#include <list>

#include <troupe/detail/api/await_state.hpp>

#include "actors/run_queue.hpp"

namespace troupe::virtual_actors {

class wait_list {
 public:
  enum class position : bool { first, last };

  auto wait(position place = position::last) {
    struct awaiter : detail::lazy_resumable {
      awaiter(wait_list& owner, position chosen) : list(owner), place(chosen) {}
      bool await_ready() const noexcept { return false; }
      // The type-erased handle makes the wait uninterruptible. Its callers check for a cancellation
      // themselves.
      void await_suspend(std::coroutine_handle<> handler) {
        auto& waiters = list.waiters_;
        waiters.emplace(place == position::first ? waiters.begin() : waiters.end(), suspend(handler));
      }
      void await_resume() const noexcept {}
      wait_list& list;
      position place;
    };
    return awaiter(*this, place);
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
