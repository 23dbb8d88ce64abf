// A sliding window over the latest measurements of a duration. The request queue uses it to estimate how long
// requests take.
#pragma once

#include <array>
#include <cstddef>

#include <troupe/time.hpp>

namespace troupe::admission {

class sample_window {
 public:
  static constexpr std::size_t capacity = 64;
  /// `mean` and `p90` return 0 until the window has this many samples.
  static constexpr std::size_t min_samples = 8;
  /// The samples are discarded if this much time passes without a new one.
  static constexpr duration max_age = std::chrono::seconds(10);

  /// Adds a measurement that ended at `now`. O(1).
  void add(duration sample, time_point now);

  /// Returns the mean without the largest sample, so that one pause or cold start has no effect. O(capacity).
  duration mean(time_point now) const;
  /// Returns the 90th percentile. O(capacity).
  duration p90(time_point now) const;

 private:
  std::size_t size(time_point now) const;

  std::array<duration, capacity> samples_{};
  std::size_t added_ = 0;
  time_point last_added_{};
};

}  // namespace troupe::admission
