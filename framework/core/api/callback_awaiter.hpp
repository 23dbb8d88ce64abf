// Adapts a callback-based operation, which may complete on another thread, so that a handler can await it.
//
//   auto report = co_await await_callback<report_type>([&](auto done) { server.inspect(std::move(done)); });
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include <troupe/detail/api/await_state.hpp>

#include "runtime/run_queue.hpp"

namespace troupe {

/// Calls `start_operation` with a callback that accepts the result. Only its first call counts, which may be
/// on any thread. The handler then resumes on its own actor. If the callback is never called, the handler
/// stays suspended until its actor is destroyed.
/// REQUIRES: called from a handler.
template <class Value, class Start>
auto await_callback(Start start_operation) {
  struct awaiter : detail::resumable<std::optional<Value>> {
    explicit awaiter(Start starter) : start(std::move(starter)) {}
    bool await_ready() const noexcept { return false; }
    void await_suspend(detail::awaiting_coroutine handler) {
      this->await_state_->suspend(handler);
      start([queue = runtime::run_queue::current(), state = this->await_state_](Value value) {
        queue->post([state, boxed = std::make_shared<Value>(std::move(value))] {
          if (!state->is_awaited()) return;
          state->value.emplace(std::move(*boxed));
          state->resume();
        });
      });
    }
    Value await_resume() { return std::move(*this->await_state_->value); }

    Start start;
  };
  return awaiter(std::move(start_operation));
}

}  // namespace troupe
