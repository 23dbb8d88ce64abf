// What a program tells systemd, where that has started it with Type=notify; elsewhere nothing happens.
//
// The watchdog is fed for the event loop, not for the process: a handler that blocks the loop for good leaves
// a node that its cluster holds for dead, and that nobody would start again.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

namespace troupe {

class systemd_notifier {
 public:
  /// `post` runs what it is given on the event loop.
  explicit systemd_notifier(std::function<void(std::function<void()>)> post);

  static void notify_ready();
  static void notify_stopping();
  /// Feeds the watchdog, unless the event loop has had no turn since it was last fed. Does not wait for the
  /// loop.
  void feed_watchdog();

 private:
  std::function<void(std::function<void()>)> post_;
  bool is_watched_;
  std::shared_ptr<std::atomic<bool>> turned_ = std::make_shared<std::atomic<bool>>(true);
};

}  // namespace troupe
