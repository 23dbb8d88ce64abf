// Lets a primary thread set its duty aside for a short job. If the job blocks, a standby thread takes over
// until the job has ended.
//
// At most one of the two threads has the duty at any time, and everything that it did happens before the
// other thread takes over. The standby thread sleeps on a timer, which the primary starts with a job and
// stops before it sleeps. So the standby wakes up only if the primary is busy for a whole interval.
//
// Source: Schmidt et al., "Leader/Followers" (2000). Go's scheduler retakes a processor from a blocked system
// call in the same way.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

#include <troupe/time.hpp>

#include "net/socket.hpp"

namespace troupe::net {

/// Coordinates the two threads, which the owner of this object starts and joins.
class standby {
 public:
  /// A job that blocks interrupts the duty for one to two of these intervals. A timer that is shorter than
  /// the kernel's tick (4 ms on Debian) would reprogram the hardware each time it starts or stops.
  static constexpr duration check_interval = 4ms;

  /// `timer` is a blocking timerfd.
  explicit standby(owned_fd timer) : timer_(std::move(timer)) {}

  /// Returns true if the standby is in `wait_for_duty`.
  bool is_ready() const { return is_ready_.load(); }
  /// For the primary: runs `job`, which must not touch the state of the duty. Returns false if the standby
  /// has taken over meanwhile. The primary must then ask the standby to call `return_duty`, and wait for that
  /// with `wait_for_return`. REQUIRES: `is_ready()`.
  template <class Job>
  bool run_off_duty(Job&& job) {
    if (!is_timer_running_) set_timer(check_interval);
    auto released = ++changes_;
    job();
    return changes_.compare_exchange_strong(released, released + 1);
  }
  /// For the primary: blocks until the standby has called `return_duty`.
  void wait_for_return();
  /// For the thread on duty, before it sleeps.
  void rest() {
    if (is_timer_running_) set_timer(duration::zero());
  }
  /// For the standby: blocks until it has taken over. Returns false if the duty has ended instead.
  bool wait_for_duty();
  /// For the standby: gives the duty back to the primary.
  void return_duty();
  /// For the primary: makes `wait_for_duty` return false from now on.
  void end_duty();

 private:
  /// An `interval` of zero stops the timer. REQUIRES: it is less than a second.
  void set_timer(duration interval);

  const owned_fd timer_;
  bool is_timer_running_ = false;          // belongs to the thread on duty
  std::atomic<std::uint64_t> changes_{0};  // odd while a job runs and no thread has the duty
  std::atomic<std::uint64_t> overdue_{0};  // the `changes_` of the job that must end before the timer fires
  std::atomic<bool> is_ready_{false}, is_returned_{false}, has_ended_{false};
};

}  // namespace troupe::net
