// An outgoing call that ends with its request. The gateway cancels a request by destroying its coroutine.
#pragma once

#include <optional>
#include <utility>

#include <troupe/client.hpp>
#include <troupe/detail/api/await_state.hpp>
#include <troupe/task.hpp>

namespace troupe::gateway {

/// Sends a call when it is awaited, and yields the response. Unlike `co_await call`, it cancels a call of any
/// kind if the wait is abandoned. A client that disconnects therefore cannot leave calls running that no
/// longer count against the gateway's limits.
template <class Results, class Response>
class cancellable_call : private detail::resumable<std::optional<Response>> {
 public:
  explicit cancellable_call(call<Results, Response>&& unsent_call) : unsent_call_(std::move(unsent_call)) {}

  bool await_ready() const noexcept { return false; }
  void await_suspend(detail::awaiting_coroutine waiter) {
    this->await_state_->suspend(waiter);
    pending_.emplace(std::move(unsent_call_).start([state = this->await_state_](Response outcome) {
      if (!state->is_awaited()) return;
      state->value.emplace(std::move(outcome));
      state->resume();
    }));
  }
  Response await_resume() {
    pending_->detach();
    return *std::move(this->await_state_->value);
  }

 private:
  call<Results, Response> unsent_call_;
  std::optional<pending_call> pending_;
};

}  // namespace troupe::gateway
