// Ends the process if graceful shutdown takes too long. A thread that is stuck in user code cannot be
// interrupted, so exiting is the only way to stop it.
#pragma once

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>

#include <troupe/base/time.hpp>

namespace troupe {

class shutdown_watchdog {
 public:
  /// The time from the start of shutdown until the process exits. Leaving the cluster needs some time, so a
  /// very short `drain_timeout` is extended.
  static duration timeout_for(duration drain_timeout) { return std::max<duration>(drain_timeout, 2s); }
  /// The part of that time in which requests may finish. The last second is for leaving the cluster.
  static duration request_time_for(duration drain_timeout) {
    return std::min(drain_timeout, timeout_for(drain_timeout) - 1s);
  }

  /// Starts the thread now, because that may be impossible later. Throws os::thread_error.
  explicit shutdown_watchdog(duration drain_timeout);
  shutdown_watchdog(const shutdown_watchdog&) = delete;
  shutdown_watchdog& operator=(const shutdown_watchdog&) = delete;
  ~shutdown_watchdog();

  /// The process exits with status 1 unless this object is destroyed within `timeout_for(drain_timeout)` of
  /// the first call. Thread-safe.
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
