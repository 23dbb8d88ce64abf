// A mutex and a counting semaphore for coroutines. The handlers of a service interleave at every `co_await`,
// so a critical section that contains a `co_await` needs a lock. Waiting suspends the handler and does not
// block its thread.
//
//   troupe::async_mutex stock_mutex_;                  // a member of the service
//   const auto guard = co_await stock_mutex_.lock();   // unlocks when `guard` is destroyed
//
// Waiting for a permit is queue time. Waiters are served in FIFO order while the queue is short. In a long
// queue, they are reordered and shed like requests; see framework/docs/concepts/overload-control.md. Both
// classes are thread-safe, so several instances or services may share one object.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include <troupe/task.hpp>

namespace troupe {

namespace runtime {
class semaphore;
}

/// A counting semaphore that lets at most `permits` handlers proceed at a time.
class async_semaphore {
 public:
  explicit async_semaphore(std::size_t permits);
  // Copies share the permits. There are no move operations, so an object that was "moved from" stays valid.
  async_semaphore(const async_semaphore&) = default;
  async_semaphore& operator=(const async_semaphore&) = default;

  /// Holds one permit. The destructor releases it, and may run on any thread.
  class permit {
   public:
    explicit permit(std::shared_ptr<const void> held) : held_(std::move(held)) {}
    permit(permit&&) noexcept = default;
    permit& operator=(permit&&) = delete;
    ~permit() = default;

   private:
    std::shared_ptr<const void> held_;
  };

  /// Returns a task that yields a `permit` as soon as one is available. Throws `std::logic_error` if called
  /// outside a handler.
  ///
  /// Awaiting it throws `operation_cancelled` if the request is cancelled first. It throws
  /// `application_error` with RESOURCE_EXHAUSTED if the request is shed, or with DEADLINE_EXCEEDED if its
  /// deadline passes in the queue. Inside `uninterruptible`, it throws none of these.
  task<permit> acquire();

 private:
  std::shared_ptr<runtime::semaphore> permits_;
};

/// A mutex for coroutines. It is not recursive.
class async_mutex {
 public:
  /// Returns a task that yields a guard, which unlocks the mutex when it is destroyed. Throws as
  /// `async_semaphore::acquire` does.
  task<async_semaphore::permit> lock() { return semaphore_.acquire(); }

 private:
  async_semaphore semaphore_{1};
};

}  // namespace troupe
