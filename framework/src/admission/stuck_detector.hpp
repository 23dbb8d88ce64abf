// Decides whether an instance of a service is stuck: it has work, but has not finished a step for too long.
//
// A step is one run of a handler up to its next suspension. An instance that is busy finishes steps, and one
// that is idle or only awaits something has no work, so neither is stuck.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include <troupe/base/time.hpp>

namespace troupe::admission {

class stuck_detector {
 public:
  /// How often `observe` is to be called.
  static constexpr duration interval = std::chrono::seconds(1);

  /// Takes a sample. `steps` changes with every finished step; `has_work` tells whether one runs or is due.
  void observe(std::uint64_t steps, bool has_work, time_point now) {
    const bool unchanged = has_work && last_ && last_->steps == steps;
    // If the sample itself is late, the whole process was probably paused: that is not the service's fault.
    stalled_for_ = unchanged ? stalled_for_ + std::min(now - last_->taken_at, interval) : duration::zero();
    last_ = has_work ? std::optional(sample{steps, now}) : std::nullopt;
  }

  /// `threshold` must be positive.
  bool is_stuck(duration threshold) const { return stalled_for_ >= threshold; }

 private:
  struct sample {
    std::uint64_t steps;
    time_point taken_at;
  };

  std::optional<sample> last_;  // empty if the instance had no work
  duration stalled_for_{0};
};

}  // namespace troupe::admission
