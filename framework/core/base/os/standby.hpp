// Lets a thread set its duty aside for a short job, with a second thread that takes over if the job blocks.
//
// Exactly one of the two threads has the duty at any time, and everything that it did happens before the
// other thread takes over. The standby thread looks at the job once in each `check_interval`, and sleeps
// without a timeout while no jobs run.
//
// Source: Schmidt et al., "Leader/Followers" (2000). Go's scheduler retakes a processor from a blocked system
// call in the same way.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace troupe::os {

/// Coordinates the two threads, which the owner of this object starts and joins.
class standby {
 public:
  /// A job that blocks interrupts the duty for one to two of these intervals.
  static constexpr auto check_interval = std::chrono::milliseconds(2);

  /// Returns true if the other thread is in `wait_for_duty`.
  bool is_ready() const { return is_ready_.load(); }
  /// For the thread on duty: runs `job`, which must not touch the state of the duty. Returns false if the
  /// other thread has taken over meanwhile. REQUIRES: `is_ready()`.
  template <class Job>
  bool run_off_duty(Job&& job) {
    auto released = ++changes_;
    if (!is_watching_.load()) start_watching();
    job();
    return changes_.compare_exchange_strong(released, released + 1);
  }
  /// For the other thread: blocks until it has taken over. Returns false if the duty has ended instead.
  bool wait_for_duty();
  /// For the thread on duty: makes `wait_for_duty` return false from now on.
  void end_duty();

 private:
  void start_watching();

  std::atomic<std::uint64_t> changes_{0};  // odd while a job runs and no thread has the duty
  std::atomic<bool> is_ready_{false}, is_watching_{false};
  std::mutex mutex_;
  std::condition_variable changed_;
  bool has_ended_ = false;  // guarded by `mutex_`
};

}  // namespace troupe::os
