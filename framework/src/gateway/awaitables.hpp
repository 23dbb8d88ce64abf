// What the gateway's coroutines wait for. Each function must be called on an `executor`.
//
// The gateway cancels a request by destroying its coroutine, so every wait here may be abandoned at any time.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include <troupe/client.hpp>
#include <troupe/detail/api/await_state.hpp>
#include <troupe/offload.hpp>
#include <troupe/task.hpp>

namespace troupe::gateway {

/// Calls `start` with a callback that takes a `T`, and returns an awaitable for that value. The callback may
/// be called once, on any thread.
template <class T, class Start>
oneshot<T> await_callback(Start&& start) {
  oneshot<T> value;
  std::forward<Start>(start)([value](T delivered) { value.set(std::move(delivered)); });
  return value;
}

/// Sends a call when it is awaited, and yields the response. Unlike `co_await call`, it cancels a call of any
/// kind if the wait is abandoned. A client that disconnects therefore cannot leave calls running that no
/// longer count against the gateway's limits.
template <class Results, class Response>
class cancellable_call : private internal::resumable<std::optional<Response>> {
 public:
  explicit cancellable_call(call<Results, Response>&& unsent_call) : unsent_call_(std::move(unsent_call)) {}

  bool await_ready() const noexcept { return false; }
  void await_suspend(internal::awaiting_coroutine waiter) {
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

/// Runs `work` on the worker pool, so that the event loop stays responsive. If the wait is abandoned before
/// `work` has started, it never runs, so cancelled requests cannot keep the pool busy. Otherwise `work` may
/// outlive the request. It must therefore own what it uses, including the memory reservation for its data.
template <class Work>
task<std::invoke_result_t<Work&>> offload(Work work) {
  const auto is_awaited = std::make_shared<const bool>(true);
  auto job = [awaited = std::weak_ptr(is_awaited), shared_work = std::make_shared<Work>(std::move(work))] {
    return awaited.expired() ? std::nullopt : std::optional((*shared_work)());
  };
  auto running = on_pool(job);
  auto outcome = co_await std::move(running);
  co_return *std::move(outcome);
}

/// Converting or compressing a typical message of this size takes well under a millisecond.
inline constexpr std::size_t max_bytes_on_event_loop = 32u << 10;

/// Returns the result of `work`, which processes `bytes` of data. Large inputs go to the worker pool.
template <class Work>
task<std::invoke_result_t<Work&>> offload_if_large(std::size_t bytes, Work work) {
  if (bytes <= max_bytes_on_event_loop) co_return work();
  auto running = offload(std::move(work));
  co_return co_await std::move(running);
}

}  // namespace troupe::gateway
