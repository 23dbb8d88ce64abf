// Load balancing statistics for one method group, which is normally a single RPC method: per-replica outcomes
// and ejections, the latency distribution, and the service-wide medians that the next pick compares replicas
// with.
//
// Methods differ in cost, and one method may be slow or fail while the others work. Times, outcomes and
// ejections are therefore tracked per replica and method group, whereas load is tracked per replica
// (replica_stats.hpp).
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
  float work = 1;  // the mean of the measured calls; see `rpc::work_of`
};

/// Times of type `double` are in seconds on the clock of `service_stats::seconds_at`.
class method_stats {
 public:
  /// `settings` must outlive this object. `salt` seeds the jitter of outlier ejection times, and should
  /// differ for each `method_stats` object, including those in other routers. `is_shared` is true for a group
  /// of several methods.
  method_stats(const options& settings, std::uint64_t salt, bool is_shared = false)
      : settings_(&settings), is_shared_(is_shared), outliers_(settings, salt), fleet_(settings) {}

  /// Clears the statistics of `replica`, and marks its index as unused if `present` is false. Grows the
  /// per-replica tables if the index is new.
  void reset(replica_index replica, bool present);

  // --- Recording ---

  outcome_counts& counts(replica_index replica) { return counts_[replica]; }
  /// Clears the replica's counts of successes and failures, which are obsolete once the replica returns from
  /// an ejection.
  void clear_outcomes(replica_index replica, double now_seconds) { counts_[replica] = {0, 0, now_seconds}; }
  /// Records the round-trip time of a success or an application error.
  void record_round_trip(duration round_trip, float work, bool is_error, time_point now);
  /// Records a success or an application error. Returns true if the replica has returned improbably many
  /// errors in a row and should be ejected.
  bool record_response(replica_index replica, const error_streaks::response& response);
  /// Returns true if a call that took `seconds`, without its queue time, was more than `slow_factor` times
  /// slower than this method is at a typical replica.
  bool is_slow(double seconds) const;
  balancing::outlier_detector& outliers() { return outliers_; }
  stream_stats& streams() { return streams_; }
  method_times& times(replica_index replica) { return times_[replica]; }
  fleet_baseline& fleet() { return fleet_; }
  /// Counts an attempt, and returns the number so far, which wraps around.
  std::uint32_t count_call() { return ++call_count_; }
  /// Takes note of `load_report::is_long_wait`, and returns whether the method now counts as one that waits
  /// long.
  bool record_long_wait(bool is_long_wait, double now_seconds);

  // --- Pick baseline ---

  /// Makes `is_refresh_due` return true, so that the medians over all replicas are recomputed the next time
  /// that a replica is picked. Call it after adding a replica, for example.
  void invalidate() { refreshed_at_ = -1; }
  void invalidate_loads() { has_stale_loads_ = true; }
  bool has_stale_loads() const { return has_stale_loads_; }
  /// Recomputes the percentiles of the round-trip time, and the medians of the replicas' times. `refresh`
  /// must follow.
  void refresh_times(std::span<const replica_stats> replicas, double now_seconds,
                     std::vector<double>& scratch);
  bool is_refresh_due(double now_seconds, double interval) const {
    return refreshed_at_ < 0 || now_seconds - refreshed_at_ >= interval;
  }
  /// Recomputes the rest of the baseline over all replicas, in O(replicas).
  /// `local_load` is this router's. Overwrites `scratch`.
  void refresh(std::span<const replica_stats> replicas, double local_load, double now_seconds,
               std::vector<double>& scratch);
  /// Updates the values of the baseline that change with every call.
  void prepare_pick(double now_seconds, double local_load, std::uint32_t replica_count, bool may_retest) {
    baseline_.now_seconds = now_seconds;
    baseline_.mean_load = fleet_.mean_load(local_load, replica_count);
    baseline_.call_count = call_count_;
    baseline_.replica_count = replica_count;
    baseline_.may_retest = may_retest;
  }

  // --- Accessors ---

  /// Returns the service-wide medians and means that replicas are compared with, as of the last
  /// `prepare_pick`.
  const pick_baseline& baseline() const { return baseline_; }
  const balancing::outlier_detector& outliers() const { return outliers_; }
  const stream_stats& streams() const { return streams_; }
  const outcome_counts& counts(replica_index replica) const { return counts_[replica]; }
  const method_times& times(replica_index replica) const { return times_[replica]; }
  const fleet_baseline& fleet() const { return fleet_; }
  bool is_shared() const { return is_shared_; }
  bool waits_long() const { return fleet_.values().waits_long; }
  round_trip_times round_trip() const { return percentiles_; }

 private:
  void refresh_errors(std::vector<double>& scratch);
  void refresh_costs(std::span<const replica_stats> replicas, std::vector<double>& scratch);
  void refresh_zone_terms(std::span<const replica_stats> replicas, std::vector<double>& scratch);

  const options* settings_;
  bool is_shared_;
  balancing::outlier_detector outliers_;
  std::vector<outcome_counts> counts_;  // indexed by replica
  std::vector<method_times> times_;     // indexed by replica
  fleet_baseline fleet_;
  std::uint32_t call_count_ = 0;
  double long_wait_reported_at_ = 0;
  error_streaks error_streaks_;
  stream_stats streams_;
  double success_latency_ = 0;         // the mean round-trip time of a successful call, in seconds
  std::uint32_t success_samples_ = 0;  // the number of samples in `success_latency_`
  double typical_latency_ = 0;  // of this method at the median replica, without queue time; 0 if unknown
  float success_work_ = 1;      // the mean of the same samples
  latency_histogram round_trip_;
  pick_baseline baseline_;
  double refreshed_at_ = -1;
  bool has_stale_loads_ = false;
  round_trip_times percentiles_;
};

}  // namespace troupe::balancing
