// The replica score: S = sum of w_i * s_i over seven built-in terms and the service's load metrics, with
// every s_i in [0, 1]. The lowest score wins.
//
// The main term, `cost`, is the expected time until a call succeeds, including the time lost to failures. It
// multiplies a replica's speed by its requests in flight, as C3 and peak EWMA do. Measured speeds are noisy,
// so the `load` term also evens out the requests in flight. Those two minimize the mean latency. The `slow`
// term lowers the tail, which consists of long calls at slow replicas. All three saturate, so none can drown
// out the others. The remaining terms are penalties for health, locality and affinity.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <vector>

#include <troupe/balancing/explanation.hpp>

#include "balancing/options.hpp"
#include "balancing/replica.hpp"

namespace troupe::balancing {

/// The terms of the score.
enum class score_term : std::size_t {
  /// 1 if the replica is ejected or unresponsive, or if the one call that tests its recovery after an
  /// ejection is still in flight; otherwise 0.
  ejected,
  /// x / (1 + x), where x is the expected time until a call succeeds, C, relative to the median of all
  /// replicas (see `cost_scale`):
  ///
  ///   C = (L + (1 - p) P) / p,   L = network latency + T max(R + 1, workers)
  ///
  /// - R is the number of requests in flight at the replica, from all callers, whatever they wait for. A
  ///   request with a cost (base/rpc/call_cost.hpp) counts as that many.
  /// - T is the replica's average latency divided by max(its average R + 1, workers). By Little's law, that
  ///   is the latency that each request in flight adds.
  /// - p is the method's success rate at the replica, and P is the time that a failure is assumed to cost.
  /// If T is stale or within its measured error of the median, or R is far above its average, the median T
  /// applies. T also does not exceed the median unless the replica's latency does. For a streaming method, x
  /// is multiplied by `stream_stats::slowdown`.
  cost,
  /// x / (1 + x), where x is E relative to the median of C. E is the amount by which the replica's service
  /// time exceeds `pick_baseline::slow_threshold`. While E is positive, neither E nor T becomes stale. Both
  /// are ignored if the replica is due for a retest (stats/retest_budget.hpp) or for a call of its slow
  /// start.
  slow,
  /// (1 + d / (2 + |d|)) / 2, where d is R minus the median of the replicas at the same distance. For a
  /// streaming method, d includes `stream_stats::excess_load`.
  load,
  /// Keeps calls near their caller. It is 0 for the nearest replicas, and rises at each further distance that
  /// has replicas. The rise shrinks if the nearer replicas are queueing or slow (stats/method_stats.cpp).
  zone,
  /// For a call with an affinity key, 0 for the replica that the key hashes to and 1 for all others. That
  /// replica is preferred only while its load is at most `options::hash_balance_factor` times the mean.
  /// Always 0 for a call without a key.
  affinity,
  /// 1 if the cluster suspects that the replica's node has failed, and otherwise 0.
  suspected,
  /// The terms of the load metrics (stats/metric_terms.hpp), already weighted and added up.
  metrics,
};
inline constexpr std::size_t score_term_count = 8, built_in_term_count = score_term_count - 1;

/// The unweighted value of each term, indexed by `score_term`.
using term_values = std::array<double, score_term_count>;

/// Normalizes costs (expected times until a call succeeds) so that replicas can be compared. It subtracts the
/// network latency that all replicas share, and adds a constant floor so that tiny differences do not matter.
/// All values are in seconds.
struct cost_scale {
  double median;        // of the replicas' costs
  double base_latency;  // the lower quartile of the replicas' network latencies
  double floor;         // `options::cost_floor`

  double adjusted(double cost) const { return std::max(cost - base_latency, 0.) + floor; }
  /// Returns `cost` as a multiple of the median cost, after applying `adjusted()` to both.
  double relative(double cost) const { return adjusted(cost) / adjusted(median); }
  /// Returns `score_term::cost` for `cost`.
  double term(double cost) const { return relative(cost) / (1 + relative(cost)); }
  /// Returns `score_term::slow` for a replica that needs `slowness` longer than the fast ones.
  double slow_term(double slowness) const {
    return slowness > 0 ? slowness / (slowness + adjusted(median)) : 0;
  }
  /// Returns the inverse of the slope of `term` at `cost`, which converts a small difference between two
  /// scores back into seconds.
  double seconds_per_term(double cost) const {
    return (1 + relative(cost)) * (1 + relative(cost)) * adjusted(median);
  }
};

/// The estimates and flags of one replica from which its score terms are computed.
struct score_inputs {
  bool ejected = false;
  double cost = 0;  // expected seconds until a call to this replica succeeds
  cost_scale costs;
  double slowness = 0;     // in seconds (E)
  double load = 0;         // requests in flight at the replica (R)
  double median_load = 0;  // of the replicas at the same distance
  double zone = 0;
  bool suspected = false;
  double metrics = 0;
};

/// Computes the unweighted score terms of one replica. The affinity term is left at 0, because the replica
/// that a key hashes to depends on which others are eligible. Policies that use affinity keys apply that term
/// themselves.
term_values terms_of(const score_inputs& inputs);

/// Returns a replica's score: the sum of each term times its weight, added in enumeration order.
double weighted_sum(const weights& weight, const term_values& terms);

/// Returns the first `count` terms with their names and weights, for display.
std::vector<term> describe_terms(const weights& weight, const term_values& values, std::size_t count);

}  // namespace troupe::balancing
