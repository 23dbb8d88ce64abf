// The shutdown watchdog exits the process if graceful shutdown takes too long. A thread that is stuck in user
// code cannot be interrupted, so exiting is the only way to stop it.
#pragma once

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>

#include <troupe/time.hpp>

namespace troupe {

class shutdown_watchdog {
 public:
  /// Returns the time from the start of shutdown until the watchdog exits the process. It is at least 2 s,
  /// because leaving the cluster takes some time.
  static duration timeout_for(duration drain_timeout) { return std::max<duration>(drain_timeout, 2s); }
  /// Returns how long in-flight requests get to finish during shutdown. The last second before the watchdog
  /// fires is reserved for leaving the cluster.
  static duration request_time_for(duration drain_timeout) {
    return std::min(drain_timeout, timeout_for(drain_timeout) - 1s);
  }

  /// Starts the watchdog thread right away, because creating a thread may fail by the time of shutdown.
  /// Throws `os::thread_error`.
  explicit shutdown_watchdog(duration drain_timeout);
  shutdown_watchdog(const shutdown_watchdog&) = delete;
  shutdown_watchdog& operator=(const shutdown_watchdog&) = delete;
  ~shutdown_watchdog();

  /// Starts the countdown. The process exits with status 1 unless this object is destroyed within
  /// `timeout_for(drain_timeout)` of the first call. Thread-safe.
  void arm();

 private:
  void watch();

  const duration timeout_;
  const std::string message_;
  std::mutex mutex_;  // guards the two flags
  std::condition_variable changed_;
  bool armed_ = false;
  bool finished_ = false;
  std::thread thread_;
};

}  // namespace troupe
