// Starts a task from another one, without waiting for it.
#pragma once

#include <troupe/task.hpp>

namespace troupe {

/// Awaiting this starts `work`, which is interrupted whenever the awaiting task would be. It does not
/// suspend.
struct start_with_same_cancellation {
  bool await_ready() const noexcept { return false; }
  bool await_suspend(detail::awaiting_coroutine starter) const {
    work.start(nullptr, nullptr, starter.cancellation);
    return false;
  }
  void await_resume() const noexcept {}

  task<>& work;
};

}  // namespace troupe
