// A single-producer, single-consumer queue that passes stream items from the event loop to a reader on any
// thread. The reader takes items in batches, so it needs the lock only once per batch.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "runtime/adaptive_mutex.hpp"

namespace troupe::runtime {

template <class Item, class Error>
class item_queue {
 public:
  // --- Called on the event loop ------------------------------------------------------------------------

  void add(Item item) {
    std::unique_lock lock(mutex_);
    incoming_.push_back(std::move(item));
    unlock_and_notify(lock);
  }
  /// Ends the stream, successfully if `stream_error` is null. Only the first call has an effect.
  void end(std::unique_ptr<Error> stream_error = nullptr) {
    std::unique_lock lock(mutex_);
    if (!std::exchange(has_ended_, true)) failure_ = std::move(stream_error);
    unlock_and_notify(lock);
  }

  // --- Called by the reader, one thread at a time ------------------------------------------------------

  /// Returns the next item, or nullopt if no item is queued.
  std::optional<Item> take() {
    if (next_ == batch_.size()) {
      batch_.clear();
      next_ = 0;
      const std::lock_guard lock(mutex_);
      batch_.swap(incoming_);
      is_finished_ = batch_.empty() && has_ended_;
      if (batch_.empty()) return std::nullopt;
    }
    return std::move(batch_[next_++]);
  }
  /// After `take` has returned nullopt, reports whether the stream has ended.
  bool is_finished() const { return is_finished_; }
  /// Returns the error that ended the stream, or null if the stream succeeded or is not finished.
  const Error* failure() const { return is_finished_ ? failure_.get() : nullptr; }
  /// Runs `on_ready` once an item is queued or the stream has ended: immediately if that is already the case,
  /// and otherwise on the event loop.
  void when_ready(std::function<void()> on_ready) {
    {
      const std::lock_guard lock(mutex_);
      if (next_ == batch_.size() && incoming_.empty() && !has_ended_) {
        on_ready_ = std::move(on_ready);
        return;
      }
    }
    on_ready();
  }
  /// Discards the pending `on_ready` callback. Returns true if the stream had not ended yet.
  bool stop_reading() {
    const std::lock_guard lock(mutex_);
    on_ready_ = nullptr;
    return !has_ended_;
  }

 private:
  void unlock_and_notify(std::unique_lock<adaptive_mutex>& lock) {
    const auto on_ready = std::exchange(on_ready_, nullptr);
    lock.unlock();
    if (on_ready) on_ready();
  }

  adaptive_mutex mutex_;
  bool has_ended_ = false;
  bool is_finished_ = false;  // accessed only by the reader
  std::vector<Item> incoming_;
  std::function<void()> on_ready_;
  std::unique_ptr<Error> failure_;  // constant once the stream has ended

  // Accessed only by the reader:
  std::vector<Item> batch_;
  std::size_t next_ = 0;  // index into `batch_`
};

}  // namespace troupe::runtime
