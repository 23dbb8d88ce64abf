// A condition variable for coroutines that share an event loop, but not necessarily an actor.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include <troupe/detail/api/await_state.hpp>

#include "runtime/run_queue.hpp"

namespace troupe::attach {

class loop_signal {
 public:
  /// Awaiting the result suspends until the next `notify`, or throws if the request is cancelled first.
  auto wait() {
    struct awaiter : detail::lazy_resumable {
      explicit awaiter(loop_signal& signal) : owner(signal) {}
      bool await_ready() const { return false; }
      void await_suspend(detail::awaiting_coroutine waiter) {
        owner.waiters_.emplace_back(runtime::run_queue::current(), suspend(waiter));
      }
      void await_resume() const { throw_if_interrupted(); }
      loop_signal& owner;
    };
    return awaiter(*this);
  }
  /// The waiters resume later, each on its own actor.
  void notify() {
    for (auto& [queue, resume] : waiters_) queue->post(std::move(resume));
    waiters_.clear();
  }

 private:
  std::vector<std::pair<std::shared_ptr<runtime::run_queue>, std::function<void()>>> waiters_;
};

}  // namespace troupe::attach
