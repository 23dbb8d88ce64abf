// Watchdog for one instance of a service. The instance is stuck if it has work but has not finished a step
// for too long.
//
// A step is one run of a handler up to its next suspension. A busy instance finishes steps, and an instance
// that is idle or only awaiting has no work, so neither counts as stuck.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include <troupe/time.hpp>

namespace troupe::admission {

class stuck_detector {
 public:
  /// The interval at which `observe` should be called.
  static constexpr duration interval = std::chrono::seconds(1);

  /// Records the service's progress. `steps` is a counter that changes whenever a handler finishes or
  /// suspends. `has_work` is true if a handler is running or ready to run.
  void observe(std::uint64_t steps, bool has_work, time_point now) {
    const bool unchanged = has_work && last_steps_ == steps;
    // Count at most one interval. If this sample is late, the whole process was probably paused, which does
    // not mean that the service is stuck.
    stalled_for_ = unchanged ? stalled_for_ + std::min(now - observed_at_, interval) : duration::zero();
    last_steps_ = has_work ? std::optional(steps) : std::nullopt;
    observed_at_ = now;
  }

  /// Returns true if the service instance has had work but has made no progress for at least `threshold`,
  /// which must be positive.
  bool is_stuck(duration threshold) const { return stalled_for_ >= threshold; }

 private:
  time_point observed_at_{};
  std::optional<std::uint64_t> last_steps_;  // empty if the instance had no work at that time
  duration stalled_for_{0};
};

}  // namespace troupe::admission
