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
#include <deque>
#include <memory>
#include <utility>

#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/runtime/run_queue.hpp>

namespace troupe {

namespace internal {

/// The state shared by a semaphore, its permits and its waiters. The `bool` in each waiter becomes true when
/// that waiter is granted a permit.
struct permit_pool {
  std::size_t available = 0;
  std::deque<std::shared_ptr<await_state<bool>>> waiters;

  /// Gives one permit back to `pool`. The pool is updated on the actor whose run queue is `owner`. This
  /// function is thread-safe, because the application may have moved the permit to another thread.
  static void release(std::shared_ptr<permit_pool> pool, const std::shared_ptr<runtime::run_queue>& owner) {
    if (owner == runtime::run_queue::current()) return pool->return_permit();
    owner->post([pool = std::move(pool)] { pool->return_permit(); });
  }

  void return_permit() {
    while (!waiters.empty()) {
      const auto waiter = std::move(waiters.front());
      waiters.pop_front();
      if (!waiter->is_awaited()) continue;
      waiter->value = true;
      // Queue the waiter instead of resuming it inline, so that the releasing handler continues first.
      runtime::run_queue::current()->post([waiter] { waiter->resume(); });
      return;
    }
    ++available;
  }
};

}  // namespace internal

/// A counting semaphore that lets at most `permits` handlers proceed at a time.
class async_semaphore {
 public:
  explicit async_semaphore(std::size_t permits) : permits_(std::make_shared<internal::permit_pool>()) {
    permits_->available = permits;
  }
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
      if (pool_) internal::permit_pool::release(std::move(pool_), owner_);
    }

   private:
    std::shared_ptr<internal::permit_pool> pool_;
    std::shared_ptr<runtime::run_queue> owner_ = runtime::run_queue::current();
  };

  /// Returns an awaitable that yields a `permit` as soon as one is available. Throws `std::logic_error` if
  /// called outside a handler.
  auto acquire() {
    (void)runtime::run_queue::require_current("an async_mutex or async_semaphore");
    struct awaiter : internal::resumable<bool> {
      explicit awaiter(std::shared_ptr<internal::permit_pool> shared_pool) : pool(std::move(shared_pool)) {}
      awaiter(awaiter&&) = delete;
      ~awaiter() {
        // If the handler is destroyed after it was granted a permit but before it resumed, release the
        // permit.
        if (this->await_state_->value) pool->return_permit();
      }
      bool await_ready() {
        if (pool->available == 0) return false;
        --pool->available;
        return this->await_state_->value = true;
      }
      void await_suspend(std::coroutine_handle<> handler) {
        this->await_state_->suspend(handler);
        pool->waiters.push_back(this->await_state_);
      }
      permit await_resume() {
        this->await_state_->value = false;
        return permit(pool);
      }

      std::shared_ptr<internal::permit_pool> pool;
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
  /// `std::logic_error` if called outside a handler.
  auto lock() { return semaphore_.acquire(); }

 private:
  async_semaphore semaphore_{1};
};

}  // namespace troupe
