// The service meter, where two threads can reach it: the service's actor feeds it, in whatever thread has its
// turn, and the server reads it on the event loop for each load report.
//
// Fed on the event loop, when an answer arrives there, the meter would not know what is being served, nor how
// many share the worker where handlers interleave, and times would arrive out of order. In the actor's turns
// all of that is as it is. The lock is held for a few dozen instructions, and only where there are two
// threads: the turns of a service on the event loop are that thread's own.
#pragma once

#include <cstdint>
#include <mutex>

#include <troupe/base/time.hpp>
#include <troupe/detail/runtime/adaptive_mutex.hpp>
#include <troupe/server/service_config.hpp>

#include "admission/service_time_estimator.hpp"

namespace troupe::server {

class locked_service_time_estimator {
 public:
  /// `workers`: actors that feed it, each one turn at a time.
  explicit locked_service_time_estimator(std::uint32_t workers = 1, placement runs_on = placement::pool)
      : is_shared_(runs_on != placement::event_loop), estimator_(workers) {}

  /// A request that waited for `wait` gets its first turn.
  void began(duration wait, time_point now) {
    const auto held = hold();
    estimator_.began(wait, now);
  }
  /// Its turn is over after `worked`, and it awaits something.
  void suspended(duration worked, time_point now) {
    const auto held = hold();
    estimator_.suspended(worked, now);
  }
  /// One of those that did has a turn again.
  void resumed(time_point now) {
    const auto held = hold();
    estimator_.resumed(now);
  }
  /// One is done, and its last turn has taken `worked`.
  void ended(duration worked, time_point now) {
    const auto held = hold();
    estimator_.ended(worked, now);
  }
  /// It answers by a stream from here on.
  void opened(time_point now) {
    const auto held = hold();
    estimator_.opened(now);
  }
  /// It is given up, as its service has died.
  void abandoned(time_point now) {
    const auto held = hold();
    estimator_.abandoned(now);
  }

  admission::service_time_estimator::begun under_way() const {
    const auto held = hold();
    return estimator_.under_way();
  }
  admission::service_time_estimator::reading read(time_point now) const {
    const auto held = hold();
    return estimator_.read(now);
  }

 private:
  std::unique_lock<runtime::adaptive_mutex> hold() const {
    return is_shared_ ? std::unique_lock(lock_) : std::unique_lock(lock_, std::defer_lock);
  }

  bool is_shared_;
  mutable runtime::adaptive_mutex lock_;
  admission::service_time_estimator estimator_;
};

}  // namespace troupe::server
