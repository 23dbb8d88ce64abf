// The events for which the streams and the calls of an activation wait.
#pragma once

#include <optional>

#include <troupe/synchronization.hpp>

namespace troupe::virtual_actors {

/// Cancellation interrupts the waits. Not thread-safe.
class change_signals {
 public:
  /// Completes when a change is sealed or committed, the activation ends, or an attempt to activate the actor
  /// finishes.
  detail::permit_awaiter wait_for_update() { return wait(updated_); }
  /// Completes only if the activation has ended or the replica has no lease. Its waiters resume first.
  detail::permit_awaiter wait_for_loss() { return wait(lost_); }

  void notify_update() { wake_waiters(updated_); }
  void notify_loss() { wake_waiters(lost_); }

 private:
  static detail::permit_awaiter wait(std::optional<async_event>& event) {
    return (event ? *event : event.emplace()).wait();
  }
  static void wake_waiters(std::optional<async_event>& event) {
    if (!event) return;
    event->set();
    event->reset();
  }

  std::optional<async_event> updated_, lost_;
};

}  // namespace troupe::virtual_actors
