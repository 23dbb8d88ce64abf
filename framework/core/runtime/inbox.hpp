// A multi-producer, single-consumer queue for an actor, which takes all queued items at once.
//
// Sending one CAF message per item would cost 0.6 us and two allocations. Instead, the actor receives one
// wake-up message when its inbox becomes non-empty, and handles the items as a batch.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "runtime/adaptive_mutex.hpp"

namespace troupe::runtime {

template <class T>
class inbox {
 public:
  /// Sets the function that sends the actor its wake-up message. `wake` must be cheap and thread-safe. Items
  /// added before `open` is called are kept.
  void open(std::function<void()> wake) {
    const auto waker = std::make_shared<const std::function<void()>>(std::move(wake));
    {
      const std::lock_guard lock(mutex_);
      wake_ = waker;
      if (items_.empty()) return;
    }
    (*waker)();
  }

  /// Moves `item` into the inbox. If the inbox is closed, returns false and leaves `item` unchanged.
  [[nodiscard]] bool put(T& item) {
    // Copy `wake_`, because the consumer may take the item and destroy this inbox once the lock is released.
    std::shared_ptr<const std::function<void()>> wake;
    {
      const std::lock_guard lock(mutex_);
      if (closed_) return false;
      items_.push_back(std::move(item));
      if (items_.size() == 1) wake = wake_;
    }
    // Wake the consumer after unlocking, because it will take the lock immediately.
    if (wake) (*wake)();
    return true;
  }

  /// Like `put`, but silently drops `item` if the inbox is closed.
  void post(T item) { (void)put(item); }

  /// Moves all items into `batch`, which must be empty. Only the consumer may call this.
  void take(std::vector<T>& batch) {
    const std::lock_guard lock(mutex_);
    items_.swap(batch);
  }

  /// Rejects all further items and returns the items that are still queued.
  std::vector<T> close() {
    const std::lock_guard lock(mutex_);
    closed_ = true;
    wake_ = nullptr;
    return std::exchange(items_, {});
  }

  std::size_t size() const {
    const std::lock_guard lock(mutex_);
    return items_.size();
  }

 private:
  mutable adaptive_mutex mutex_;
  std::vector<T> items_;
  std::shared_ptr<const std::function<void()>> wake_;
  bool closed_ = false;
};

}  // namespace troupe::runtime
