// The success rate of one replica for one method (or for several methods that share statistics). It is
// computed from decaying outcome counts and smoothed toward the mean of all replicas, so that a service-wide
// outage does not single out any replica.
//
// Application errors (NOT_FOUND, FAILED_PRECONDITION, ...) are not failures if all replicas return them. A
// replica that returns far more of them than its peers is probably broken, for example by a bad deployment or
// configuration, and also looks fast. Its excess errors therefore count as failures.
#pragma once

#include <algorithm>
#include <cstdint>

#include "balancing/options.hpp"
#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

/// Decaying counts of the outcomes of one replica's calls, from which its success rate is estimated. Times
/// are in seconds on the clock of `service_stats::seconds_at`.
struct outcome_counts {
  double non_failures = 0, total = 0;
  double updated_at = 0;  // when the exponential decay was last applied to the counts
  double last_failure_at = 0;
  std::uint32_t failure_streak = 0;  // each failure adds one, and each success subtracts one
  double errors = 0;                 // application errors; included in `non_failures`

  enum class outcome_kind : std::uint8_t { failure, success, error };
  void record(outcome_kind kind, double now_seconds);

  /// Returns the replica's success rate, in [0, 1]. The rate is smoothed by adding `settings.success_prior`
  /// imaginary outcomes at the mean rate of all replicas. If failures are rare in the service, a recent
  /// failure temporarily lowers the result further.
  double success_rate(const pick_baseline& baseline, const options& settings) const;
  /// Returns the share of the replica's responses that are application errors, in [0, 1].
  double error_share() const { return errors > 0 ? errors / total : 0; }
  /// Returns by how much `error_share` exceeds the lowest of any replica. Errors usually return quickly,
  /// which makes a broken replica look idle and fast. The score therefore uses this share to set
  /// lower bounds on the replica's latency and load.
  double extra_error_share(const pick_baseline& baseline) const {
    return std::max(error_share() - baseline.min_error_share, 0.);
  }
  /// Returns the replica's rate of application errors minus the normal rate (the lower quartile of all
  /// replicas) and minus two standard errors. The result is clamped to [0, 1].
  double excess_errors(const pick_baseline& baseline, const options& settings) const;
};

}  // namespace troupe::balancing
