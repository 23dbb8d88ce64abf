// Worker lag: converts the queueing delay of a node's workers into one of four levels, which the node
// gossips.
//
// A process can respond to pings while all of its workers are stuck, so liveness alone does not show that it
// can serve calls. The level has hysteresis: it rises immediately, but falls only after a period of much
// shorter delays. This keeps a node near a threshold from broadcasting constantly.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe::membership {

class worker_lag {
 public:
  static constexpr std::uint8_t max_level = 3;
  /// The queueing delays at which this node reports its worker threads as lagging at level 1 (work is late),
  /// level 2 (callers are affected) and level 3 (no progress).
  static constexpr std::array<duration, max_level> thresholds = {250ms, 1s, 5s};
  /// The lag level, a rating of the workers' queueing delay, falls only after the delay has stayed below half
  /// of the current level's threshold for this long.
  static constexpr duration recovery_time = 3s;

  /// Records the current queueing delay of the node's workers. Returns how badly they lag, from 0 (not at
  /// all) to `max_level` (no progress).
  std::uint8_t record(duration delay, time_point now) {
    level_ = std::max(level_, level_of(delay));
    if (level_ == 0 || delay >= thresholds[level_ - 1u] / 2) {
      last_elevated_ = now;
    } else if (now - last_elevated_ >= recovery_time) {
      level_ = level_of(delay);
      last_elevated_ = now;
    }
    return level_;
  }
  std::uint8_t current_level() const { return level_; }

 private:
  static std::uint8_t level_of(duration delay) {
    std::uint8_t level = 0;
    while (level < max_level && delay >= thresholds[level]) ++level;
    return level;
  }

  std::uint8_t level_ = 0;
  time_point last_elevated_{};  // When the queueing delay was last too high for `level_` to decrease.
};

}  // namespace troupe::membership
