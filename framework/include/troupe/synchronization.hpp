// Synchronization for coroutines: a semaphore, a mutex, an event and a channel. Waiting suspends the handler
// and does not block its thread.
//
// The handlers of a service interleave at every `co_await`, so a critical section that contains a `co_await`
// needs a lock. See framework/docs/guides/coroutines.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <stdexcept>
#include <type_traits>
#include <utility>

#include <troupe/detail/api/await_state.hpp>
#include <troupe/offload.hpp>
#include <troupe/task.hpp>

namespace troupe {

namespace runtime {
class semaphore;
}

/// A counting semaphore that lets at most `permits` handlers proceed at a time. It is thread-safe, so several
/// instances or services may share one object.
///
/// Waiting for a permit is queue time. Waiters are served in FIFO order until one has waited for 20 ms, and
/// then by criticality and fairness; see framework/docs/concepts/overload-control.md.
class async_semaphore {
 public:
  explicit async_semaphore(std::size_t permits);
  // Copies share the permits. There are no move operations, so an object that was "moved from" stays valid.
  async_semaphore(const async_semaphore&) = default;
  async_semaphore& operator=(const async_semaphore&) = default;

  /// Holds one permit. The destructor releases it, and may run on any thread.
  class permit {
   public:
    permit(std::shared_ptr<const void> held, std::shared_ptr<const void> holder)
        : held_(std::move(held)), holder_(std::move(holder)) {}
    permit(permit&&) noexcept = default;
    permit& operator=(permit&&) = delete;
    ~permit() { detail::abandonment::release(std::move(held_)); }

   private:
    std::shared_ptr<const void> held_;
    std::shared_ptr<const void> holder_;  // shows that a request holds a lock; may be null
  };

  /// Returns a task that yields a `permit` as soon as one is available. Throws `std::logic_error` if called
  /// outside a handler.
  ///
  /// A handler that may write gets its permit even if its request is cancelled or late, unless it seems
  /// deadlocked: it holds another permit, and this semaphore has granted none for a minute. In a `readOnly`
  /// handler or a background task, awaiting it throws `operation_cancelled` after a cancellation. In a
  /// `readOnly` handler, it also throws `application_error` with RESOURCE_EXHAUSTED if the request is shed,
  /// or with DEADLINE_EXCEEDED if its deadline passes. Inside `uninterruptible`, it throws none of these.
  task<permit> acquire();

 private:
  std::shared_ptr<runtime::semaphore> permits_;
};

/// A mutex for coroutines, which is an `async_semaphore` with one permit. It is not recursive.
///
///     troupe::async_mutex stock_mutex_;                 // a member of the service
///     const auto guard = co_await stock_mutex_.lock();  // unlocks when `guard` is destroyed
class async_mutex {
 public:
  /// Returns a task that yields a guard, which unlocks the mutex when it is destroyed. Throws as
  /// `async_semaphore::acquire` does.
  task<async_semaphore::permit> lock() { return semaphore_.acquire(); }

 private:
  async_semaphore semaphore_{1};
};

namespace detail {

/// A counter of permits with a FIFO queue of waiting coroutines. It is the basis of `async_event` and
/// `async_channel`, and the queue of a virtual actor. Only one actor may use a pool. It allocates only for a
/// waiter.
class permit_pool {
 public:
  explicit permit_pool(std::size_t permits) : available_(permits) {}
  permit_pool(const permit_pool&) = delete;
  ~permit_pool();

  /// Takes a permit if one is available, or returns true without taking one if the pool is unlimited.
  bool try_acquire();
  /// Hands a permit to the first waiter, or makes it available. A waiter resumes from the run queue, so that
  /// the releasing coroutine continues first.
  void release();
  /// While a pool is unlimited, nothing waits for it. Making it unlimited wakes all waiters.
  void set_unlimited(bool unlimited);
  bool is_unlimited() const { return unlimited_; }

  /// Wakes the first waiter without handing it a permit. Returns false if the queue is empty.
  bool wake_one();
  void wake_all();
  /// Wakes the waiters that can share a resource; see `wakeup_awaiter`. Returns their number.
  std::uint32_t wake_sharers();
  std::size_t waiter_count() const { return waiters_.size(); }

 private:
  friend class permit_awaiter;

  struct waiter : suspension {
    const runtime::run_queue* actor = nullptr;  // the only actor that may wake it
    bool is_queued = true;
    bool has_permit = false;  // true from `release` until the coroutine resumes
    bool can_share = false;
    void abandon() { handler_ = {}; }
  };
  using waiter_list = std::list<std::shared_ptr<waiter>>;

  waiter& wake(waiter_list::iterator position);

  std::size_t available_;
  bool unlimited_ = false;
  waiter_list waiters_;
};

enum class queue_end : bool { front, back };

/// Takes a permit from a pool, and waits for one if necessary. If the wait is interrupted or abandoned, a
/// permit that was already handed to it passes to the next waiter.
class [[nodiscard("nothing waits until you co_await this")]] permit_awaiter {
 public:
  explicit permit_awaiter(std::shared_ptr<permit_pool> pool, queue_end entry = queue_end::back)
      : pool_(std::move(pool)), entry_(entry) {}
  permit_awaiter(permit_awaiter &&) noexcept = default;
  ~permit_awaiter();

  bool await_ready() { return pool_->try_acquire(); }
  void await_suspend(awaiting_coroutine coroutine);
  void await_resume();

 protected:
  std::shared_ptr<permit_pool> pool_;
  bool can_share_ = false;

 private:
  queue_end entry_;
  std::shared_ptr<permit_pool::waiter> waiter_;  // null unless the coroutine has suspended
  permit_pool::waiter_list::iterator position_;
};

/// Waits in a pool without permits until `wake_one` or `wake_all`. It does not own the pool, and cancellation
/// does not interrupt it. With `can_share`, `wake_sharers` also ends the wait.
struct wakeup_awaiter : permit_awaiter {
  explicit wakeup_awaiter(permit_pool& pool, queue_end entry = queue_end::back, bool can_share = false)
      : permit_awaiter({std::shared_ptr<void>(), &pool}, entry) {
    can_share_ = can_share;
  }
  void await_suspend(awaiting_coroutine coroutine) {
    coroutine.cancellation = nullptr;
    permit_awaiter::await_suspend(coroutine);
  }
};

}  // namespace detail

/// A manual-reset event for coroutines: any number of them wait until another one sets it.
///
///     troupe::async_event loaded_;  // a member of the service
///     co_await loaded_.wait();      // in a handler
///     loaded_.set();                // in a background task
///
/// Copies refer to the same event. Not thread-safe: use an event from one service instance only. `set`
/// throws `std::logic_error` if it finds a waiter of another instance. To signal a handler from another
/// thread, use `oneshot`.
class async_event {
 public:
  async_event();
  // There are no move operations, so an object that was "moved from" stays valid.
  async_event(const async_event&) = default;
  async_event& operator=(const async_event&) = default;

  /// Returns an awaitable that completes when the event is set, or immediately if it is set already. Awaiting
  /// it throws `operation_cancelled` if the request is cancelled first.
  detail::permit_awaiter wait() const { return detail::permit_awaiter(waiters_); }
  /// Sets the event. The waiters resume after the current coroutine has suspended or finished, even if the
  /// event has been reset by then.
  void set() { waiters_->set_unlimited(true); }
  /// Makes later waits suspend again.
  void reset() { waiters_->set_unlimited(false); }
  bool is_set() const { return waiters_->is_unlimited(); }

 private:
  std::shared_ptr<detail::permit_pool> waiters_;
};

/// A bounded FIFO queue between the coroutines of one service, like a buffered channel in Go. A full channel
/// makes its senders wait, which provides backpressure.
///
///     troupe::async_channel<job> jobs_{100};                           // a member of the service
///     co_await jobs_.send(next);                                       // in a handler
///     while (auto next = co_await jobs_.receive()) co_await run(*next);  // in a background task
///
/// Any number of coroutines may send and receive, and they are served in FIFO order. Each item goes to one
/// receiver. A `receive` that times out or is cancelled takes no item, and such a `send` adds none.
///
/// Copies refer to the same channel. Not thread-safe: use a channel from one service instance only. An
/// operation that would wake a coroutine of another instance throws `std::logic_error`.
template <class T>
class async_channel {
 public:
  /// `capacity` is the number of items that the channel can hold. Throws `std::invalid_argument` if it is 0.
  explicit async_channel(std::size_t capacity) : state_(std::make_shared<state>(capacity)) {
    if (capacity == 0) throw std::invalid_argument("the capacity of an async_channel must be at least 1");
  }
  // There are no move operations, so an object that was "moved from" stays valid.
  async_channel(const async_channel&) = default;
  async_channel& operator=(const async_channel&) = default;

  /// Adds `item` as soon as there is space. Yields false, and drops the item, if the channel is closed.
  /// Throws `operation_cancelled` if the request is cancelled during the wait.
  task<bool> send(const T& item) const { return send_to(state_, item); }
  /// An overload that moves `item`.
  task<bool> send(T&& item) const { return send_to(state_, std::move(item)); }
  /// Adds `item` without waiting. Returns false, and drops the item, if the channel is full or closed.
  [[nodiscard]] bool try_send(T item) const {
    return state_->free_slots.try_acquire() && state_->push(std::move(item));
  }

  /// Yields the oldest item as soon as there is one, or nothing once the channel is closed and empty. Throws
  /// `operation_cancelled` if the request is cancelled during the wait.
  task<std::optional<T>> receive() const { return receive_from(state_); }

  /// Makes all waiting and future sends yield false. The items in the channel can still be received.
  void close() const {
    state_->free_slots.set_unlimited(true);
    state_->filled_slots.set_unlimited(true);
  }
  bool is_closed() const { return state_->is_closed(); }
  /// Returns the number of items in the channel.
  std::size_t size() const { return state_->items.size(); }

 private:
  struct state {
    explicit state(std::size_t capacity) : free_slots(capacity) {}
    bool is_closed() const { return free_slots.is_unlimited(); }
    /// REQUIRES: the caller has taken a permit from `free_slots`.
    bool push(T item) {
      if (is_closed()) return false;
      items.push_back(std::move(item));
      filled_slots.release();
      return true;
    }

    detail::permit_pool free_slots;
    detail::permit_pool filled_slots{0};
    std::deque<T> items;
  };

  // The coroutines share ownership of the state, so that the channel object may be destroyed while they wait.

  static task<bool> send_to(std::shared_ptr<state> shared, T item) {
    detail::permit_awaiter free_slot({shared, &shared->free_slots});
    co_await free_slot;
    co_return shared->push(std::move(item));
  }
  static task<std::optional<T>> receive_from(std::shared_ptr<state> shared) {
    detail::permit_awaiter filled_slot({shared, &shared->filled_slots});
    co_await filled_slot;
    if (shared->items.empty()) co_return std::nullopt;
    std::optional<T> item(std::move(shared->items.front()));
    shared->items.pop_front();
    shared->free_slots.release();
    co_return item;
  }

  std::shared_ptr<state> state_;
};

}  // namespace troupe
