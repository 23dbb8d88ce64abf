// The wait for a permit that `async_semaphore` and `connection_pool` share.
#pragma once

#include <memory>

#include <troupe/synchronization.hpp>

namespace troupe {

/// Yields the context whose cancellation interrupts the awaiting task, or null if the task is
/// uninterruptible. Does not suspend.
struct current_cancellation {
  bool await_ready() const noexcept { return false; }
  bool await_suspend(detail::awaiting_coroutine waiter) noexcept {
    ctx = waiter.cancellation;
    return false;
  }
  const context* await_resume() const noexcept { return ctx; }

  const context* ctx = nullptr;
};

/// Behaves as `async_semaphore::acquire`. `resource` names the permit in errors, and must outlive the task.
task<async_semaphore::permit> acquire_permit(std::shared_ptr<runtime::semaphore> source,
                                             const char* resource);

}  // namespace troupe
