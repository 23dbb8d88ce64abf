// The reference values against which the load balancer compares each replica when it picks one: medians and
// means over all replicas, for a single RPC method. Times are in seconds, and one-letter symbols
// refer to the formulas in score.hpp.
//
// Values that change with every call are updated on each pick. The medians need a pass over all replicas, so
// they are refreshed every 10 ms.
#pragma once

#include <array>
#include <cstdint>
#include <limits>

#include "balancing/replica.hpp"
#include "balancing/stats/replica_stats.hpp"

namespace troupe::balancing {

struct pick_baseline {
  // --- Updated on every pick ---
  double now_seconds = 0;   // the current time, as returned by `service_stats::seconds_at`
  double mean_load = 0;     // mean number of requests in flight per replica
  bool may_retest = false;  // true if the next call may go to a replica that was slow; see retest_budget.hpp
  std::uint32_t call_count = 0;  // the attempts of the method that this router has started; wraps around
  std::uint32_t replica_count = 0;

  // --- Updated on every refresh, by fleet_baseline.hpp ---
  bool waits_long = false;  // true if replicas report that the method waits long (admission/service_load.hpp)
  /// The medians of the recently measured replicas. `network` is the lower quartile of all replicas.
  replica_times median_times{.service = 1e-3, .per_request = 1e-3};
  /// The factor by which a replica's average latency can differ from the median by chance.
  double noise_factor = 1;
  /// A replica whose average latency is at most this, about the median, shows no sign of a longer queue,
  /// unless it has fewer workers than another.
  double normal_latency = 0;
  std::uint32_t max_workers = 1;
  /// A replica is slow if its service time exceeds this: the lower quartile plus the measured error.
  double slow_threshold = std::numeric_limits<double>::infinity();
  double median_other_load = 0;
  double max_load = 0;
  std::array<double, distance_count> median_load{};  // of the replicas at each distance
  /// How many requests each of this router's calls counts as in a replica's load. It is at least 1, because
  /// other routers tend to pick the same replica at the same time.
  double local_call_weight = 1;
  double report_freshness = 1;   // weight of a new report's load, reduced by network latency; in [0, 1]
  double report_decay_time = 1;  // the time constant with which a reported load becomes stale
  double report_fresh_time = 0;  // a replica is not probed while its last report is younger than this
  /// Measured times last at least this long. It grows if calls are rare, because the router would otherwise
  /// forget each replica before calling it again.
  double min_lifetime = 0;
  double slow_start_seconds = 0;  // `options::slow_start_window`

  // --- Updated on every refresh, by method_stats.hpp ---
  double failure_penalty = 0;  // time added to a replica's cost for each failure (P in score.hpp)
  double median_cost = 1;
  double p75_cost = 1;
  double mean_success_rate = 1;
  double success_latency = 0;  // the mean round-trip time of a successful call; 0 if unknown
  double min_error_share = 0;  // the lowest share of application errors of any replica
  double p25_error_share = 0;  // lower quartile of the replicas' shares of application errors
  std::array<double, distance_count> zone_terms{};  // `score_term::zone` at each distance
};

}  // namespace troupe::balancing
