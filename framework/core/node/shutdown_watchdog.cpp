#include "node/shutdown_watchdog.hpp"

#include "base/os/thread.hpp"

namespace troupe {

shutdown_watchdog::shutdown_watchdog(duration drain_timeout)
    : timeout_(timeout_for(drain_timeout)),
      message_("shutdown did not finish within " + format_duration(timeout_) +
               " (drain_timeout), so the process exits now; look for a handler, on_thread job or destructor "
               "that blocks"),
      thread_(os::start_thread("shutdown watchdog", [this] { watch(); })) {}

shutdown_watchdog::~shutdown_watchdog() {
  {
    const std::lock_guard lock(mutex_);
    finished_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void shutdown_watchdog::arm() {
  {
    const std::lock_guard lock(mutex_);
    armed_ = true;
  }
  changed_.notify_one();
}

void shutdown_watchdog::watch() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return armed_ || finished_; });
  if (!changed_.wait_for(lock, timeout_, [this] { return finished_; })) os::exit_with(message_.c_str());
}

}  // namespace troupe
