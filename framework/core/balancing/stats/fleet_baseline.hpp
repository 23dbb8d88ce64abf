// Statistics over all replicas of one service, independent of the method. They include the medians toward
// which stale per-replica statistics decay. They also include an estimate of herding: how many calls other
// routers send to a replica at the same time as this router picks it.
//
// Recomputing the statistics is O(replicas), and everything else is O(1).
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "balancing/options.hpp"
#include "balancing/stats/pick_baseline.hpp"
#include "balancing/stats/replica_stats.hpp"

namespace troupe::balancing {

/// Times are in seconds on the clock of `service_stats::seconds_at`. "Local" calls are those of this router.
class fleet_baseline {
 public:
  /// `settings` must outlive this object.
  explicit fleet_baseline(const options& settings) : settings_(&settings) {}

  /// These two functions count this router's load, summed over all replicas.
  void on_attempt_start(double work) { local_load_ += work; }
  void on_attempt_end(double work) { local_load_ -= work; }
  /// Measures how often this router hears from any replica.
  void on_load_report(double now_seconds);
  /// Measures how much latencies vary. `ratio` is one request's latency divided by its replica's average.
  void record_relative_latency(double ratio);

  /// Returns true if this router's load has doubled or halved since the last `refresh`, and has changed by at
  /// least `min_change` calls.
  bool has_load_jumped(std::size_t min_change) const {
    const auto [low, high] = std::minmax(local_load_, refreshed_load_);
    return high - low >= std::max(low, static_cast<double>(min_change));
  }

  /// Forces the next `refresh` to recompute. Call it when a replica is added or removed.
  void invalidate() { refreshed_at_ = -1; }
  /// Like `invalidate`, but only for the values that depend on the load.
  void invalidate_loads() { has_stale_loads_ = true; }
  /// Recomputes `values` from all `replicas` if they are older than 10 ms. Overwrites `scratch`.
  void refresh(std::span<const replica_stats> replicas, double now_seconds, std::vector<double>& scratch);

  /// Returns a baseline in which only the members that are the same for all methods are set.
  const pick_baseline& values() const { return values_; }
  /// Returns the estimated mean number of requests in flight at a replica.
  double mean_load(std::size_t replica_count) const {
    if (replica_count == 0) return 0;
    return mean_other_load_ + local_load_ * values_.local_call_weight / static_cast<double>(replica_count);
  }

 private:
  void refresh_times(std::span<const replica_stats> replicas, std::vector<double>& scratch);
  void refresh_loads(std::span<const replica_stats> replicas, std::vector<double>& scratch);

  const options* settings_;
  pick_baseline values_;
  double local_load_ = 0;
  double refreshed_load_ = 0;  // `local_load_` at the last refresh
  double mean_other_load_ = 0;
  double relative_variance_ = .25;  // of single latencies; the initial value is typical
  double report_interval_ = 0;      // the average time between two load reports
  double reported_at_ = -1;
  double weight_updated_at_ = 0;  // when `values_.local_call_weight` last changed
  double refreshed_at_ = -1;
  bool has_stale_loads_ = false;
};

}  // namespace troupe::balancing
