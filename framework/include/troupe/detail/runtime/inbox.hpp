// Where things for an actor go: many threads put them in, the actor takes everything out in one turn.
//
// A CAF message for each call would cost 0.6 us and two allocations. Here the actor gets one wake-up
// message when its inbox goes from empty to not empty, so what arrives together is handled together.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include <troupe/detail/runtime/adaptive_mutex.hpp>

namespace troupe::runtime {

template <class T>
class inbox {
 public:
  /// `wake` must be cheap and callable from any thread: it sends the actor its wake-up message. An inbox
  /// without one collects until `open`.
  void open(std::function<void()> wake) {
    const auto waker = std::make_shared<const std::function<void()>>(std::move(wake));
    {
      const std::lock_guard lock(mutex_);
      wake_ = waker;
      if (items_.empty()) return;
    }
    (*waker)();
  }

  /// False when closed: then `item` is untouched.
  [[nodiscard]] bool put(T& item) {
    std::shared_ptr<const std::function<void()>>
        wake;  // of its own: the inbox may be gone once its last item is taken
    {
      const std::lock_guard lock(mutex_);
      if (closed_) return false;
      items_.push_back(std::move(item));
      if (items_.size() == 1) wake = wake_;
    }
    // Whoever wakes up wants the lock at once.
    if (wake) (*wake)();
    return true;
  }

  /// The same for what nobody misses: dropped when closed.
  void post(T item) { (void)put(item); }

  /// Moves everything into `out`, which must be empty. For the one consumer.
  void take(std::vector<T>& out) {
    const std::lock_guard lock(mutex_);
    items_.swap(out);
  }

  /// Nothing goes in any more; what was in comes out.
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
