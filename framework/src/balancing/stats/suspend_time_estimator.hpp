// Estimates the suspend time: how long the handlers of one method are suspended at one replica, for example
// while awaiting a slow backend or a timer.
//
// Suspend times often vary far more between calls than between replicas. A replica's own median is therefore
// used only if a statistical sign test shows that its handlers are suspended for longer than those of other
// replicas.
#pragma once

#include <algorithm>
#include <cmath>

#include "balancing/stats/decay.hpp"
#include "base/running_median.hpp"

namespace troupe::balancing {

/// Estimates how long handlers at one replica spend suspended in awaits. Durations are in seconds, and times
/// are on the clock of `service_stats::seconds_at`.
struct suspend_time_estimator {
  running_median median;
  double last = 0;        // the latest sample
  double recent = 0;      // a moving geometric mean, in which the latest sample has half the weight
  double sampled_at = 0;  // when the latest sample arrived
  /// Exponentially decaying counts of all samples, and of the samples in which the handler was suspended
  /// unusually long.
  double samples = 0, long_samples = 0;

  /// Records that a handler spent `suspend_time` seconds awaiting. The sample is counted in `long_samples` if
  /// it is over 25% above `best_median`, the lowest median of any replica. `samples` and `long_samples` cover
  /// about the last `decay_time` seconds or the last 64 samples, whichever is more.
  void record(double suspend_time, double best_median, double decay_time, double now_seconds) {
    constexpr double tolerance = 1.25, noise = 1e-4, min_window = 64;
    const double decay = std::max(decay_after(now_seconds - sampled_at, decay_time), 1 - 1 / min_window);
    samples = samples * decay + 1;
    long_samples = long_samples * decay + (suspend_time > tolerance * best_median + noise ? 1 : 0);
    median.add(suspend_time);
    last = suspend_time;
    recent = recent > 0 ? std::sqrt(recent * std::max(suspend_time, noise)) : suspend_time;
    sampled_at = now_seconds;
  }

  /// Returns true if the replica's handlers no longer seem to await unusually long. That is the case if the
  /// latest samples are closer, on a logarithmic scale, to `fleet_median` (the median of all replicas) than
  /// to this replica's own median.
  bool seems_recovered(double fleet_median) const {
    return std::min(last, recent) < std::sqrt(median.value() * fleet_median);
  }

  /// Returns true if this replica's handlers await significantly longer than those of other replicas.
  /// `long_share` is the fraction of awaits over all replicas that were unusually long. This replica's own
  /// fraction must be more than four standard deviations above both `long_share` and 0.5, which takes more
  /// than 16 samples.
  bool is_outlier(double long_share) const {
    constexpr double stdev_factor = 4;
    const double share = std::max(long_share, .5);
    return share < 1 &&
           long_samples > share * samples + stdev_factor * std::sqrt(share * (1 - share) * samples);
  }
};

}  // namespace troupe::balancing
