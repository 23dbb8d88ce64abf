// The load and times of one method, summarized over all replicas of a service. They include the medians
// toward which stale per-replica statistics decay. They also include an estimate of herding: how many calls
// other routers send to a replica at the same time as this router picks it.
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

  /// Measures how often this router hears from any replica.
  void on_load_report(double now_seconds);
  /// Measures how much latencies vary. `ratio` is one request's latency divided by its replica's average.
  void record_relative_latency(double ratio);
  /// The same for one request's service time, divided by its replica's long-run one.
  void record_relative_service_time(double ratio);

  /// Returns true if this router's `local_load` has doubled or halved since the last `refresh`, and has
  /// changed by at least `min_change` calls.
  bool has_load_jumped(double local_load, std::size_t min_change) const {
    const auto [low, high] = std::minmax(local_load, refreshed_load_);
    return high - low >= std::max(low, static_cast<double>(min_change));
  }
  void set_waits_long(bool value) { values_.waits_long = value; }

  /// Recomputes the times in `values`. `replicas` and `times` are indexed by replica. Overwrites `scratch`.
  void refresh_times(std::span<const replica_stats> replicas, std::span<const method_times> times,
                     double now_seconds, std::vector<double>& scratch);
  /// The same for the loads. `local_load` is this router's, summed over all replicas.
  void refresh_loads(std::span<const replica_stats> replicas, double local_load, double now_seconds,
                     std::vector<double>& scratch);

  /// Returns a baseline in which only the members that this class updates are set.
  const pick_baseline& values() const { return values_; }
  /// Returns the estimated mean number of requests in flight at a replica.
  double mean_load(double local_load, std::size_t replica_count) const {
    if (replica_count == 0) return 0;
    return mean_other_load_ + local_load * values_.local_call_weight / static_cast<double>(replica_count);
  }

 private:
  const options* settings_;
  pick_baseline values_;
  double refreshed_load_ = 0;  // `local_load` at the last refresh
  double mean_other_load_ = 0;
  double relative_variance_ = .25;  // of single latencies; the initial value is typical
  double service_variance_ =
      1;  // of single service times; high at first, so that no replica is slow by chance
  std::uint32_t service_samples_ = 5;  // the weight of that value
  double report_interval_ = 0;         // the average time between two load reports
  double reported_at_ = -1;
  double weight_updated_at_ = 0;  // when `values_.local_call_weight` last changed
};

}  // namespace troupe::balancing
