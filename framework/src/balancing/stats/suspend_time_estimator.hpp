// Await time: how long the handlers of one method group are suspended at one replica, for example on a slow
// backend or a timer.
//
// Await times often vary far more between calls than between replicas. A replica's own median is therefore
// used only if a sign test shows that the replica awaits longer than the others.
#pragma once

#include <algorithm>
#include <cmath>

#include "base/running_median.hpp"

namespace troupe::balancing {

/// Durations are in seconds, and times in seconds since the evidence began.
struct suspend_time_estimator {
  running_median median;
  double last = 0;    // the latest sample
  double recent = 0;  // a moving geometric mean, in which the latest sample has half the weight
  double noted = 0;   // when the latest sample arrived
  double samples = 0, long_samples = 0;  // decaying counts

  /// `best_median` is the lowest median of any replica. The counts cover about `memory` seconds, or the last
  /// 64 samples if that is more.
  void note(double awaited, double best_median, double memory, double seconds) {
    constexpr double tolerance = 1.25, noise = 1e-4, samples_min = 64;
    const double kept = std::max(std::exp(-(seconds - noted) / memory), 1 - 1 / samples_min);
    samples = samples * kept + 1;
    long_samples = long_samples * kept + (awaited > tolerance * best_median + noise ? 1 : 0);
    median.add(awaited);
    last = awaited;
    recent = recent > 0 ? std::sqrt(recent * std::max(awaited, noise)) : awaited;
    noted = seconds;
  }

  /// True if the latest samples are closer to `usual` than to this replica's own median, by ratio.
  bool seems_recovered(double usual) const {
    return std::min(last, recent) < std::sqrt(median.value() * usual);
  }

  /// True if its share of long samples is more than four standard deviations above both a half and
  /// `long_share`, the share over all replicas. That takes more than 16 samples.
  bool is_outlier(double long_share) const {
    constexpr double sigmas = 4;
    const double share = std::max(long_share, .5);
    return share < 1 && long_samples > share * samples + sigmas * std::sqrt(share * (1 - share) * samples);
  }
};

}  // namespace troupe::balancing
