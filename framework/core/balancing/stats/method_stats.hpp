// Load balancing statistics for one method group, which is normally a single RPC method: per-replica outcomes
// and ejections, the latency distribution, and the service-wide medians that the next pick compares replicas
// with.
//
// Methods differ in cost, and one method may fail while the others work. Outcomes and ejections are therefore
// tracked per replica and method group, whereas load and speed are tracked per replica only
// (replica_stats.hpp). A single factor relates the group's service time to that of an average request.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "balancing/options.hpp"
#include "balancing/outlier_detector.hpp"
#include "balancing/replica.hpp"
#include "balancing/stats/error_streaks.hpp"
#include "balancing/stats/fleet_baseline.hpp"
#include "balancing/stats/latency_histogram.hpp"
#include "balancing/stats/outcome_counts.hpp"
#include "balancing/stats/pick_baseline.hpp"
#include "balancing/stats/replica_stats.hpp"
#include "balancing/stats/stream_stats.hpp"

namespace troupe::balancing {

/// Percentiles of a method's round-trip time over about the last 10 s. Each is 0 if unknown.
struct round_trip_times {
  duration median{0}, p95{0}, p99{0};
};

/// Times of type `double` are in seconds on the clock of `service_stats::seconds_at`.
class method_stats {
 public:
  /// `settings` must outlive this object. `salt` seeds the jitter of outlier ejection times, and should
  /// differ for each `method_stats` object, including those in other routers.
  method_stats(const options& settings, std::uint64_t salt)
      : settings_(&settings), outliers_(settings, salt) {}

  /// Clears the statistics of `replica`, and marks its index as unused if `present` is false. Grows the
  /// per-replica tables if the index is new.
  void reset(replica_index replica, bool present);

  // --- Recording ---

  outcome_counts& counts(replica_index replica) { return counts_[replica]; }
  /// Clears the replica's counts of successes and failures, which are obsolete once the replica returns from
  /// an ejection.
  void clear_outcomes(replica_index replica, double now_seconds) { counts_[replica] = {0, 0, now_seconds}; }
  /// The timing of one response. `service_time` is this request's time in its handler, and
  /// `replica_service_time` is the replica's mean over all methods, both in seconds.
  struct timing {
    duration round_trip;
    double service_time;
    double replica_service_time;
    bool is_error = false;  // true if the response was an application error
  };
  void record_timing(const timing& sample, time_point now, double now_seconds);
  /// Records a success or an application error. Returns true if the replica has returned improbably many
  /// errors in a row and should be ejected.
  bool record_response(replica_index replica, const error_streaks::response& response);
  /// Returns true if a call that took `seconds`, without its queue time, was more than `slow_factor` times
  /// slower than this method is at a typical replica.
  bool is_slow(double seconds) const;
  balancing::outlier_detector& outliers() { return outliers_; }
  stream_stats& streams() { return streams_; }

  // --- Pick baseline ---

  /// Makes `is_refresh_due` return true, so that the medians over all replicas are recomputed the next time
  /// that a replica is picked. Call it after adding a replica, for example.
  void invalidate() { refreshed_at_ = -1; }
  void invalidate_loads() { has_stale_loads_ = true; }
  bool has_stale_loads() const { return has_stale_loads_; }
  /// Recomputes the percentiles of the round-trip time. `refresh` must follow.
  void refresh_percentiles(double now_seconds);
  bool is_refresh_due(double now_seconds, double interval) const {
    return refreshed_at_ < 0 || now_seconds - refreshed_at_ >= interval;
  }
  /// Recomputes this method's medians and percentiles over all replicas, in O(replicas). Overwrites
  /// `scratch`.
  void refresh(const fleet_baseline& fleet, std::span<const replica_stats> replicas, double now_seconds,
               std::vector<double>& scratch);
  /// Prepares for choosing a replica, by updating the fast-changing values that replicas are compared with
  /// (`baseline_`): the current time and the mean load.
  void prepare_pick(double now_seconds, const fleet_baseline& fleet, std::size_t replica_count) {
    baseline_.now_seconds = now_seconds;
    baseline_.mean_load = fleet.mean_load(replica_count);
  }

  // --- Accessors ---

  /// Returns the service-wide medians and means that replicas are compared with, as of the last
  /// `prepare_pick`.
  const pick_baseline& baseline() const { return baseline_; }
  const balancing::outlier_detector& outliers() const { return outliers_; }
  const stream_stats& streams() const { return streams_; }
  const outcome_counts& counts(replica_index replica) const { return counts_[replica]; }
  round_trip_times round_trip() const { return percentiles_; }

 private:
  void refresh_errors(std::vector<double>& scratch);
  void refresh_costs(std::span<const replica_stats> replicas, std::vector<double>& scratch);
  void refresh_zone_terms(std::span<const replica_stats> replicas, std::vector<double>& scratch);

  const options* settings_;
  balancing::outlier_detector outliers_;
  std::vector<outcome_counts> counts_;  // indexed by replica
  error_streaks error_streaks_;
  stream_stats streams_;
  double success_latency_ = 0;         // the mean round-trip time of a successful call, in seconds
  std::uint32_t success_samples_ = 0;  // the number of samples in `success_latency_`
  double typical_latency_ = 0;  // of this method at the median replica, without queue time; 0 if unknown
  latency_histogram round_trip_;
  /// Decaying sums of this method's service times, and of the replicas' mean service times over all methods.
  /// Their ratio shows how expensive this method is compared with an average request.
  double group_service_sum_ = 0, replica_service_sum_ = 0;
  double sums_updated_at_ = 0;
  pick_baseline baseline_;
  double refreshed_at_ = -1;
  bool has_stale_loads_ = false;
  round_trip_times percentiles_;
};

}  // namespace troupe::balancing
