// A thread-safe wrapper for the service time estimator. The service's actors update the estimator on their
// own threads, and the server actor reads it on the event loop for each load report.
//
// Updating the estimator on the event loop, when a response arrives, would need no lock. However, the
// estimator would then receive events out of order, and would not know which requests are running or how many
// of them share a worker. The lock is held for a few dozen instructions, and is skipped for a service that
// runs on the only event loop that reads its requests.
#pragma once

#include <cstdint>
#include <mutex>

#include <troupe/base/time.hpp>
#include <troupe/detail/runtime/adaptive_mutex.hpp>

#include "admission/service_time_estimator.hpp"

namespace troupe::server {

class locked_service_time_estimator {
 public:
  /// `workers` is the number of service instances, and thus of handlers that can run at the same time.
  /// `is_shared` may be false if only one thread uses the object.
  explicit locked_service_time_estimator(std::uint32_t workers = 1, bool is_shared = true)
      : is_shared_(is_shared), estimator_(workers) {}

  /// Records that a request's handler starts after the request was queued for `queue_time`.
  void on_start(duration queue_time, time_point now) {
    const auto guard = lock_if_shared();
    estimator_.on_start(queue_time, now);
  }
  /// Records that a handler suspends after running for `turn_time`.
  void on_suspend(duration turn_time, time_point now) {
    const auto guard = lock_if_shared();
    estimator_.on_suspend(turn_time, now);
  }
  /// Forgets the work since the last completed request, so that it is not charged to the next one.
  void discard_pending_work() {
    const auto guard = lock_if_shared();
    estimator_.discard_pending_work();
  }
  /// Records that a suspended handler resumes.
  void on_resume(time_point now) {
    const auto guard = lock_if_shared();
    estimator_.on_resume(now);
  }
  /// Records that a handler finishes, `turn_time` after it last started or resumed.
  void on_complete(duration turn_time, time_point now) {
    const auto guard = lock_if_shared();
    estimator_.on_finish(turn_time, now);
  }
  /// Records that the running handler has opened a stream, and no longer counts as a request in progress.
  void on_stream_open(time_point now) {
    const auto guard = lock_if_shared();
    estimator_.on_stream_open(now);
  }
  /// Records that a started request will never finish because its service has stopped or crashed.
  void on_abandon(time_point now) {
    const auto guard = lock_if_shared();
    estimator_.on_abandon(now);
  }

  admission::service_time_estimator::started_counts in_progress() const {
    const auto guard = lock_if_shared();
    return estimator_.started_requests();
  }
  admission::service_time_estimator::snapshot read(time_point now) const {
    const auto guard = lock_if_shared();
    return estimator_.read(now);
  }

 private:
  std::unique_lock<runtime::adaptive_mutex> lock_if_shared() const {
    return is_shared_ ? std::unique_lock(lock_) : std::unique_lock(lock_, std::defer_lock);
  }

  bool is_shared_;
  mutable runtime::adaptive_mutex lock_;
  admission::service_time_estimator estimator_;
};

}  // namespace troupe::server
