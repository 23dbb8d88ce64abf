// Decides when to replace a connection: when its credentials are outdated, and before they expire.
//
// Only a new handshake reveals whether the peer has renewed its certificate. The client therefore dials each
// time half of the remaining validity has elapsed, and keeps the new connection only if it is valid for
// longer. A certificate that is never renewed costs a logarithmic number of handshakes (15 for one hour).
#pragma once

#include <chrono>

#include <troupe/time.hpp>

namespace troupe::router {

/// The schedule for replacing one connection. In all methods, `validity` is the time left until the
/// connection's credentials expire.
class link_renewal {
 public:
  /// Creates a schedule that is never due.
  link_renewal() = default;
  /// Creates the schedule for a new connection. `jitter`, in (0, 1], scales every wait.
  link_renewal(duration validity, double jitter)
      : jitter_(jitter), retry_at_(time_point::min()), threshold_(threshold_after(validity)) {}

  /// Returns true if a replacement connection should be dialed now. `is_outdated` means that this node has
  /// replaced or revoked the connection's credentials.
  bool is_due(duration validity, bool is_outdated, time_point now) const {
    return (is_outdated && now >= retry_at_) || validity <= threshold_;
  }
  /// Records an attempt to open a replacement connection, and schedules the next attempt in case this one
  /// does not replace the connection.
  void on_dial(duration validity, time_point now) {
    threshold_ = threshold_after(validity);
    retry_at_ = now + jittered(retry_interval);
  }

 private:
  static constexpr duration retry_interval = std::chrono::seconds(5);
  static constexpr duration min_threshold = std::chrono::milliseconds(250);

  duration jittered(duration wait) const { return std::chrono::duration_cast<duration>(wait * jitter_); }
  duration threshold_after(duration validity) const {
    return validity / 2 >= min_threshold ? validity - jittered(validity / 2) : duration::min();
  }

  double jitter_ = 1;
  time_point retry_at_ = never;
  /// Dial a replacement connection once the time left until a certificate expires has dropped to this value.
  duration threshold_ = duration::min();
};

}  // namespace troupe::router
