// A one-time event for which coroutines on several event loops can wait.
#pragma once

#include <list>
#include <memory>
#include <mutex>
#include <utility>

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

  /// Lists a waiter for as long as it waits, so that cancelled requests leave nothing behind.
  class registration {
   public:
    registration(state& event, const oneshot<bool>& waiter) : event_(event) {
      const std::lock_guard lock(event_.mutex);
      if (event_.is_set) waiter.set(true);
      position_ = event_.waiters.insert(event_.waiters.end(), waiter);
    }
    registration(const registration&) = delete;
    registration& operator=(const registration&) = delete;
    ~registration() {
      const std::lock_guard lock(event_.mutex);
      event_.waiters.erase(position_);
    }

   private:
    state& event_;
    std::list<oneshot<bool>>::iterator position_;
  };

  static task<> wait_for(std::shared_ptr<state> event) {
    const oneshot<bool> was_set;
    const registration listed(*event, was_set);
    (void)co_await was_set;
  }

  std::shared_ptr<state> state_ = std::make_shared<state>();
};

}  // namespace troupe::http
