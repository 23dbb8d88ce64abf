// Decides when to replace a connection: at its maximum age, and before its certificates expire.
//
// Only a new handshake reveals whether the peer has renewed its certificate. The client therefore dials each
// time half of the remaining validity has elapsed, and keeps the new connection only if it is valid for
// longer. A certificate that is never renewed costs a logarithmic number of handshakes (15 for one hour).
#pragma once

#include <chrono>

#include <troupe/time.hpp>

namespace troupe::router {

/// The schedule for replacing one connection. In all methods, `validity` is the time left until the first of
/// the two peers' certificates expires.
class link_renewal {
 public:
  /// Creates a schedule that is never due.
  link_renewal() = default;
  /// Creates the replacement schedule for a connection that was established at `now`. `jitter`, in (0, 1],
  /// scales every wait.
  link_renewal(duration max_connection_age, duration validity, time_point now, double jitter)
      : jitter_(jitter),
        too_old_at_(now + jittered(max_connection_age)),
        retry_at_(too_old_at_),
        threshold_(threshold_after(validity)) {}

  bool is_too_old(time_point now) const { return now >= too_old_at_; }
  /// Returns true if a replacement connection should be dialed now.
  bool is_due(duration validity, time_point now) const { return now >= retry_at_ || validity <= threshold_; }
  /// Records an attempt to open a replacement connection, and schedules the next attempt in case this one
  /// does not replace the connection.
  void on_dial(duration validity, time_point now) {
    threshold_ = threshold_after(validity);
    if (is_too_old(now)) retry_at_ = now + jittered(retry_interval);
  }

 private:
  static constexpr duration retry_interval = std::chrono::minutes(1);
  static constexpr duration min_threshold = std::chrono::milliseconds(250);

  duration jittered(duration wait) const { return std::chrono::duration_cast<duration>(wait * jitter_); }
  duration threshold_after(duration validity) const {
    return validity / 2 >= min_threshold ? validity - jittered(validity / 2) : duration::min();
  }

  double jitter_ = 1;
  time_point too_old_at_ = never;
  time_point retry_at_ = never;
  /// Dial a replacement connection once the time left until a certificate expires has dropped to this value.
  duration threshold_ = duration::min();
};

}  // namespace troupe::router
