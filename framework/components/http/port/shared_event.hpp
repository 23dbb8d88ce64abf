// A one-time event for which coroutines on several event loops can wait.
#pragma once

#include <list>
#include <memory>
#include <mutex>
#include <utility>

#include <kj/common.h>

#include <troupe/offload.hpp>
#include <troupe/task.hpp>

namespace troupe::http {

/// Thread-safe, unlike `async_event`. Copies refer to the same event.
class shared_event {
 public:
  /// Returns a task that ends once the event is set. It must run on an `executor`, and may outlive this
  /// object.
  task<> wait() const { return wait_for(state_); }
  /// Resumes each waiter on its own executor. Later calls do nothing.
  void set() const {
    const std::lock_guard lock(state_->mutex);
    if (std::exchange(state_->is_set, true)) return;
    for (const auto& waiter : state_->waiters) waiter.set(true);
  }

 private:
  struct state {
    std::mutex mutex;
    bool is_set = false;
    std::list<oneshot<bool>> waiters;
  };

  static task<> wait_for(std::shared_ptr<state> event) {
    const oneshot<bool> was_set;
    std::unique_lock lock(event->mutex);
    if (event->is_set) was_set.set(true);
    const auto position = event->waiters.insert(event->waiters.end(), was_set);
    lock.unlock();
    // A cancelled request must leave nothing behind.
    const auto removal = kj::defer([&] {
      const std::lock_guard relocked(event->mutex);
      event->waiters.erase(position);
    });
    (void)co_await was_set;
  }

  std::shared_ptr<state> state_ = std::make_shared<state>();
};

}  // namespace troupe::http
