// Decides when to dial a replacement for a link: at its maximum age, and before its certificates expire.
//
// The caller cannot see whether the peer has renewed its certificate without a new handshake. So it tries
// each time half of the remaining validity has passed, and keeps the new link only if that is valid for
// longer. A certificate that is never renewed costs a logarithmic number of handshakes: 13 for one hour.
#pragma once

#include <chrono>

#include <troupe/base/time.hpp>

namespace troupe::router {

/// `validity` is always the time until the first certificate of the link expires, on either side.
class link_renewal {
 public:
  /// Never due.
  link_renewal() = default;
  /// For a link that was established at `now`.
  link_renewal(duration max_connection_age, duration validity, time_point now)
      : too_old_at_(now + max_connection_age),
        retry_at_(too_old_at_),
        threshold_(threshold_after(validity)) {}

  bool is_too_old(time_point now) const { return now >= too_old_at_; }
  /// Whether to dial now.
  bool is_due(duration validity, time_point now) const { return now >= retry_at_ || validity <= threshold_; }
  /// Records a dial, and schedules the next one in case this link is not replaced.
  void dialled(duration validity, time_point now) {
    threshold_ = threshold_after(validity);
    if (is_too_old(now)) retry_at_ = now + retry_interval;
  }

 private:
  static constexpr duration retry_interval = std::chrono::minutes(1);
  static constexpr duration threshold_min = std::chrono::milliseconds(250);

  static duration threshold_after(duration validity) {
    return validity / 2 >= threshold_min ? validity / 2 : duration::min();
  }

  time_point too_old_at_ = never;
  time_point retry_at_ = never;
  duration threshold_ = duration::min();  // dial when the validity has fallen to this
};

}  // namespace troupe::router
