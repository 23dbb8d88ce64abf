// The score terms that come from the replicas' own load metrics (base/rpc/load_metrics.hpp).
//
// A replica's level for a metric is its value divided by the policy's `max`, clamped to [0, 1]. A replica
// without a current value has the mean level, so that it neither attracts nor repels calls.
//
// A metric lags behind the traffic, and all callers see the same values. If they simply preferred the lowest
// level, they would move to one replica together, and then leave it together (Mitzenmacher, "How Useful Is
// Old Information?", 2000). A replica's excess over the mean level therefore counts for only a fraction of
// the picks:
//
//   fraction = 0.5 * excess + 3 * (moving average of the excess over 10 s)
//
// In the other picks, its term is the mean level. Traffic thus moves smoothly with the metric, and equal
// levels have no effect at all. With these factors, a metric that is proportional to the traffic settles even
// if it lags by several seconds.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/balancing/explanation.hpp>

#include "balancing/options.hpp"
#include "base/rpc/load_metrics.hpp"

namespace troupe::balancing {

/// Times are in seconds on the clock of `service_stats::seconds_at`.
class metric_terms {
 public:
  /// `settings` must outlive this object. `salt` should differ between routers.
  metric_terms(const options& settings, std::uint64_t salt);

  /// Forgets a replica that has been added or removed.
  void reset(replica_index replica);
  void on_report(replica_index replica, std::string_view encoded, double now_seconds) {
    if (!encoded.empty() || has_reports_) store_report(replica, encoded, now_seconds);
  }
  /// Recomputes the means and averages, and decides whose excess counts until the next refresh. Takes
  /// O(replicas * metrics). Call it every few milliseconds while there are picks, and after the weights have
  /// changed.
  void refresh(double now_seconds);

  /// Returns the sum of the replica's terms, each times its weight.
  double weighted_sum(replica_index replica, double now_seconds) const {
    return has_weights() ? compute_sum(replica, now_seconds) : 0;
  }
  bool has_weights() const { return !weights().empty(); }
  /// Returns the terms of the metrics that have a weight, and then of the others that any replica reports, up
  /// to `rpc::max_load_metrics` of those. Each value is the average over many picks. The result is indexed by
  /// replica.
  std::vector<std::vector<term>> explain(double now_seconds) const;

 private:
  struct replica_state {
    std::string encoded;
    double reported_at = 0;
    std::array<double, rpc::max_load_metrics> average_excess{};
  };
  struct excess {
    double amount = 0;    // what it adds to the mean level if it counts
    double fraction = 0;  // of the picks for which it counts
  };

  const std::vector<rpc::metric_weight>& weights() const {
    return configured_->empty() ? defaults_ : *configured_;
  }
  void store_report(replica_index replica, std::string_view encoded, double now_seconds);
  double compute_sum(replica_index replica, double now_seconds) const;
  static rpc::load_metric_reader current_values(const replica_state& state, double now_seconds);
  std::optional<double> level_of(const replica_state& state, std::size_t metric, double now_seconds) const;
  excess excess_of(const replica_state& state, std::size_t metric, double now_seconds) const;

  const std::vector<rpc::metric_weight>* configured_;
  std::vector<rpc::metric_weight> defaults_;  // empty until a replica reports `rpc::utilization_metric`
  std::vector<replica_state> replicas_;
  std::array<double, rpc::max_load_metrics> mean_levels_{};
  bool has_reports_ = false;
  std::vector<rpc::metric_weight> averaged_;  // the metrics to which `average_excess` refers
  double refreshed_at_ = 0;
  double threshold_;  // an excess counts while its fraction is above this, which is uniform in [0, 1)
};

}  // namespace troupe::balancing
