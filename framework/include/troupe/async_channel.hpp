// A bounded FIFO queue between the coroutines of one service, like a buffered channel in Go. A full channel
// makes its senders wait, which provides backpressure.
//
//   troupe::async_channel<job> jobs_{100};                           // a member of the service
//   co_await jobs_.send(next);                                       // in a handler
//   while (auto next = co_await jobs_.receive()) co_await run(*next);  // in a background task
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <stdexcept>
#include <type_traits>
#include <utility>

#include <troupe/detail/api/permit_pool.hpp>
#include <troupe/offload.hpp>
#include <troupe/task.hpp>

namespace troupe {

/// Any number of coroutines may send and receive, and they are served in FIFO order. Each item goes to one
/// receiver. A `receive` that times out or is cancelled takes no item, and such a `send` adds none.
///
/// Copies refer to the same channel. Not thread-safe: use a channel from one service instance only.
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
  /// An overload that moves `item`. With g++ 12, `T` must not be an aggregate that owns memory.
  task<bool> send(T&& item) const {
    static_assert(!std::is_aggregate_v<T> || internal::is_safe_in_co_await<T>,
                  "g++ before 13 would destroy a temporary struct twice; send a named variable without "
                  "std::move, or give the struct a constructor");
    return send_to(state_, std::move(item));
  }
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

    internal::permit_pool free_slots;
    internal::permit_pool filled_slots{0};
    std::deque<T> items;
  };

  // The coroutines share ownership of the state, so that the channel object may be destroyed while they wait.

  static task<bool> send_to(std::shared_ptr<state> shared, T item) {
    internal::permit_awaiter free_slot({shared, &shared->free_slots});
    co_await free_slot;
    co_return shared->push(std::move(item));
  }
  static task<std::optional<T>> receive_from(std::shared_ptr<state> shared) {
    internal::permit_awaiter filled_slot({shared, &shared->filled_slots});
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
