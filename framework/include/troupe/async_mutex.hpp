// Order among handlers that interleave: each `co_await` lets other turns in, and where that would hurt they
// wait here.
//
//   troupe::async_mutex stock_;                       // a member of the service
//   const auto held = co_await stock_.lock();         // until `held` goes
//
// First come, first served. For the handlers of one service: their turns need no other lock.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <utility>

#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/runtime/run_queue.hpp>

namespace troupe {

namespace internal {

/// What a semaphore, its permits and those who wait share. A waiter's value: whether it has been given a
/// permit.
struct permits {
  std::size_t free = 0;
  std::deque<std::shared_ptr<await_state<bool>>> waiting;

  /// Thread-safe: a permit may have been moved into work that runs on another thread.
  static void release(std::shared_ptr<permits> pool, const std::shared_ptr<runtime::run_queue>& owner) {
    if (owner == runtime::run_queue::current()) return pool->give_back();
    owner->post([pool = std::move(pool)] { pool->give_back(); });
  }

  void give_back() {
    while (!waiting.empty()) {
      const auto next = std::move(waiting.front());
      waiting.pop_front();
      if (!next->is_awaited()) continue;
      next->value = true;
      // In a turn of its own: whoever gives it back goes on first.
      runtime::run_queue::current()->post([next] { next->resume(); });
      return;
    }
    ++free;
  }
};

}  // namespace internal

/// Lets so many in at once.
class async_semaphore {
 public:
  explicit async_semaphore(std::size_t permits) : permits_(std::make_shared<internal::permits>()) {
    permits_->free = permits;
  }
  // Copies share the permits. There are no move operations, so an object that was "moved from" stays valid.
  async_semaphore(const async_semaphore&) = default;
  async_semaphore& operator=(const async_semaphore&) = default;

  /// Released by its destructor, which may run on any thread.
  class permit {
   public:
    explicit permit(std::shared_ptr<internal::permits> of) : of_(std::move(of)) {}
    permit(permit&&) noexcept = default;
    permit& operator=(permit&&) = delete;
    ~permit() {
      if (of_) internal::permits::release(std::move(of_), owner_);
    }

   private:
    std::shared_ptr<internal::permits> of_;
    std::shared_ptr<runtime::run_queue> owner_ = runtime::run_queue::current();
  };

  /// Throws std::logic_error outside of a handler.
  auto acquire() {
    (void)runtime::run_queue::require_current("an async_mutex or async_semaphore");
    struct awaiter : internal::resumable<bool> {
      explicit awaiter(std::shared_ptr<internal::permits> from) : of(std::move(from)) {}
      awaiter(awaiter&&) = delete;
      ~awaiter() {
        if (this->cell_->value) of->give_back();  // the handler ended before it could go on
      }
      bool await_ready() {
        if (of->free == 0) return false;
        --of->free;
        return this->cell_->value = true;
      }
      void await_suspend(std::coroutine_handle<> handler) {
        this->cell_->suspend(handler);
        of->waiting.push_back(this->cell_);
      }
      permit await_resume() {
        this->cell_->value = false;
        return permit(of);
      }

      std::shared_ptr<internal::permits> of;
    };
    return awaiter(permits_);
  }

 private:
  std::shared_ptr<internal::permits> permits_;
};

/// Lets one in.
class async_mutex {
 public:
  auto lock() { return one_.acquire(); }

 private:
  async_semaphore one_{1};
};

}  // namespace troupe
