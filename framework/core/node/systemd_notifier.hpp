// Sends readiness and watchdog notifications to systemd (the sd_notify protocol). It does nothing unless
// systemd started the program with Type=notify.
//
// The watchdog is fed only while the event loop makes progress. Otherwise a handler that blocks the loop
// forever would leave a process that the cluster has declared dead but that systemd never restarts.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include <troupe/result.hpp>

namespace troupe {

class systemd_notifier {
 public:
  /// `post` schedules a function on the event loop.
  explicit systemd_notifier(std::function<void(std::function<void()>)> post);

  static bool is_enabled();
  /// Returns an error if the notification cannot be sent. The other notifications use the same socket, and
  /// ignore errors.
  static result<void> notify_ready();
  static void notify_stopping();
  /// Feeds the watchdog if the event loop has run since the watchdog was last fed. Does not wait for the
  /// loop.
  void feed_watchdog();

 private:
  std::function<void(std::function<void()>)> post_;
  bool has_watchdog_;
  std::shared_ptr<std::atomic<bool>> loop_has_run_ = std::make_shared<std::atomic<bool>>(true);
};

}  // namespace troupe
