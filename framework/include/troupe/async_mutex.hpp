// A mutex and a counting semaphore for coroutines. The handlers of a service interleave at every `co_await`,
// so a critical section that contains a `co_await` needs a lock. Waiting suspends the handler and does not
// block its thread.
//
//   troupe::async_mutex stock_mutex_;                  // a member of the service
//   const auto guard = co_await stock_mutex_.lock();   // unlocks when `guard` is destroyed
//
// Waiters are served in FIFO order. These classes are not thread-safe: use each object from the handlers of
// one service instance only.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include <troupe/detail/api/permit_pool.hpp>
#include <troupe/detail/runtime/run_queue.hpp>

namespace troupe {

/// A counting semaphore that lets at most `permits` handlers proceed at a time.
class async_semaphore {
 public:
  explicit async_semaphore(std::size_t permits)
      : permits_(std::make_shared<internal::permit_pool>(permits)) {}
  // Copies share the permits. There are no move operations, so an object that was "moved from" stays valid.
  async_semaphore(const async_semaphore&) = default;
  async_semaphore& operator=(const async_semaphore&) = default;

  /// Holds one permit. The destructor releases it, and may run on any thread.
  class permit {
   public:
    explicit permit(std::shared_ptr<internal::permit_pool> pool) : pool_(std::move(pool)) {}
    permit(permit&&) noexcept = default;
    permit& operator=(permit&&) = delete;
    ~permit() {
      if (!pool_) return;
      if (owner_ == runtime::run_queue::current())
        pool_->release();
      else
        owner_->post([pool = std::move(pool_)] { pool->release(); });
    }

   private:
    std::shared_ptr<internal::permit_pool> pool_;
    std::shared_ptr<runtime::run_queue> owner_ = runtime::run_queue::current();
  };

  /// Returns an awaitable that yields a `permit` as soon as one is available. Throws `std::logic_error` if
  /// called outside a handler. Awaiting it throws `operation_cancelled` if the request is cancelled first.
  auto acquire() {
    (void)runtime::run_queue::require_current("an async_mutex or async_semaphore");
    struct awaiter : internal::permit_awaiter {
      using permit_awaiter::permit_awaiter;
      permit await_resume() {
        permit_awaiter::await_resume();
        return permit(pool_);
      }
    };
    return awaiter(permits_);
  }

 private:
  std::shared_ptr<internal::permit_pool> permits_;
};

/// A mutex for coroutines. It is not recursive.
class async_mutex {
 public:
  /// Returns an awaitable that yields a guard, which unlocks the mutex when it is destroyed. Throws
  /// as `async_semaphore::acquire` does.
  auto lock() { return semaphore_.acquire(); }

 private:
  async_semaphore semaphore_{1};
};

}  // namespace troupe
