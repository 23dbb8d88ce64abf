// A manual-reset event for coroutines: any number of them wait until another one sets it.
//
//   troupe::async_event loaded_;  // a member of the service
//   co_await loaded_.wait();      // in a handler
//   loaded_.set();                // in a background task
#pragma once

#include <memory>

#include <troupe/detail/api/permit_pool.hpp>

namespace troupe {

/// Copies refer to the same event. Not thread-safe: use an event from one service instance only. To signal a
/// handler from another thread, use `oneshot`.
class async_event {
 public:
  async_event() = default;
  // There are no move operations, so an object that was "moved from" stays valid.
  async_event(const async_event&) = default;
  async_event& operator=(const async_event&) = default;

  /// Returns an awaitable that completes when the event is set, or immediately if it is set already. Awaiting
  /// it throws `operation_cancelled` if the request is cancelled first.
  internal::permit_awaiter wait() const { return internal::permit_awaiter(waiters_); }
  /// Sets the event. The waiters resume after the current coroutine has suspended or finished, even if the
  /// event has been reset by then.
  void set() { waiters_->set_unlimited(true); }
  /// Makes later waits suspend again.
  void reset() { waiters_->set_unlimited(false); }
  bool is_set() const { return waiters_->is_unlimited(); }

 private:
  std::shared_ptr<internal::permit_pool> waiters_ = std::make_shared<internal::permit_pool>(0);
};

}  // namespace troupe
