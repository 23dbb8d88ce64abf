// The round-trip time estimator of RFC 6298, used to derive the probe timeout for one peer.
#pragma once

#include <algorithm>

#include <troupe/time.hpp>

namespace troupe::membership {

class round_trip {
 public:
  void observe(duration sample) {
    if (smoothed_ == duration{0}) {
      smoothed_ = sample;
      deviation_ = sample / 2;
      return;
    }
    const duration difference = sample > smoothed_ ? sample - smoothed_ : smoothed_ - sample;
    deviation_ += (difference - deviation_) / 4;
    smoothed_ += (sample - smoothed_) / 8;
  }

  /// Returns the moving average of the round-trip time, or 0 until the first sample.
  duration smoothed() const { return smoothed_; }

  /// Returns a probe timeout: the smoothed round-trip time plus four times its deviation, clamped to the
  /// given range. Returns `max_timeout` until the first round trip has been measured.
  duration timeout(duration min_timeout, duration max_timeout) const {
    return smoothed_ == duration{0} ? max_timeout
                                    : std::clamp(smoothed_ + 4 * deviation_, min_timeout, max_timeout);
  }

 private:
  duration smoothed_{0};
  duration deviation_{0};
};

}  // namespace troupe::membership
