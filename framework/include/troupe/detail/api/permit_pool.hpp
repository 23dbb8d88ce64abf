// A counter of permits with a FIFO queue of waiting coroutines. It is the basis of `async_event`
// and `async_channel`. Only one actor may use a pool.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <utility>

#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/runtime/run_queue.hpp>

namespace troupe::internal {

class permit_pool {
 public:
  explicit permit_pool(std::size_t permits) : available_(permits) {}

  /// Takes a permit if one is available, or returns true without taking one if the pool is unlimited.
  bool try_acquire();
  /// Hands a permit to the first waiter, or makes it available. A waiter resumes in a later turn, so that the
  /// releasing coroutine continues first.
  void release();
  /// While a pool is unlimited, nothing waits for it. Making it unlimited wakes all waiters.
  void set_unlimited(bool unlimited);
  bool is_unlimited() const { return unlimited_; }

 private:
  friend class permit_awaiter;

  struct waiter : suspension {
    bool is_queued = true;
    bool has_permit = false;  // true from `release` until the coroutine resumes
    void abandon() { handler_ = {}; }
  };
  using waiter_list = std::list<std::shared_ptr<waiter>>;

  waiter& wake_first();

  std::size_t available_;
  bool unlimited_ = false;
  waiter_list waiters_;
};

/// Takes a permit from a pool, and waits for one if necessary. If the wait is interrupted or abandoned, a
/// permit that was already handed to it passes to the next waiter.
class [[nodiscard("nothing waits until you co_await this")]] permit_awaiter {
 public:
  explicit permit_awaiter(std::shared_ptr<permit_pool> pool) : pool_(std::move(pool)) {}
  permit_awaiter(permit_awaiter &&) noexcept = default;
  ~permit_awaiter();

  bool await_ready() { return pool_->try_acquire(); }
  void await_suspend(awaiting_coroutine coroutine);
  void await_resume();

 protected:
  std::shared_ptr<permit_pool> pool_;

 private:
  std::shared_ptr<permit_pool::waiter> waiter_;  // null unless the coroutine has suspended
  permit_pool::waiter_list::iterator position_;
};

}  // namespace troupe::internal
