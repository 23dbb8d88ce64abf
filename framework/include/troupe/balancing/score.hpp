// The replica score: S = sum of w_i * s_i over six terms, with every s_i in [0, 1]. The lowest score wins.
//
// The main term, `cost`, is the expected time until a call succeeds, including the time lost to failures. The
// `load` term adds a penalty for utilization, because a long queue is a risk that the expected value does not
// show. The remaining terms are fixed penalties for health, locality and affinity.
//
// A linear mix of latency and load performs worse than load alone (Prequal, NSDI'24, section 5.3), but this
// score is not such a mix. As in C3 and peak EWMA, `cost` multiplies service time by queue length, here
// corrected for failures. Both terms saturate, so neither can drown out the others.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include <troupe/balancing/options.hpp>
#include <troupe/balancing/replica.hpp>

namespace troupe::balancing {

/// The terms of the score. In the formulas, the subscript i denotes the replica, and times are in seconds.
enum class score_term : std::size_t {
  /// 1 if the replica is ejected or unresponsive, or if the one call that tests its recovery after an
  /// ejection is still in flight; otherwise 0.
  ejected,
  /// x / (1 + x), where x = (C_i - base_latency + floor) / (median C - base_latency + floor). See
  /// `cost_scale` for `base_latency` and `floor`.
  ///
  ///   C_i = (L_i + (1 - p_i) P) / max(p_i, .02)
  ///   L_i = network_i + service_i * (max(1, (R_i + 1) / workers_i) - 1 + weight(method)) + suspend_i(method)
  ///
  /// - C_i is the expected time until a call succeeds. For an unmeasured replica, it is at least the 75th
  ///   percentile of all replicas. Within C_i, L_i is at least (the replica's share of application errors -
  ///   the lowest such share) * the latency of a success.
  /// - L_i is the expected latency. Queued requests beyond four per worker count at the median service time
  ///   instead of service_i. L_i keeps growing if the replica has active calls from this router but has not
  ///   responded for twice that time.
  /// - network_i is the network latency to the replica.
  /// - service_i is the reported worker time per request. It decays toward the median with
  ///   `options::latency_decay`, and its difference from the median counts only as far as such differences
  ///   have proved to last.
  /// - weight(method) is the method group's service time relative to that of an average request.
  /// - R_i is the number of requests from all callers that are queued or running at the replica.
  /// - suspend_i is the median time for which the method's handlers are suspended. It is the same for all
  ///   replicas except outliers.
  /// - p_i is the smoothed success rate of the method group. Application errors in excess of the other
  ///   replicas' count as failures, and an unexpected failure lowers p_i further for a while.
  /// - P, the penalty for a failure, is max(p99, 10 * median) of the round-trip time.
  cost,
  /// The replica's utilization u, mapped to [0, 1) as u / (1 + u). Here u = (R_i + 1) / K_i, where R_i is the
  /// number of requests at the replica and K_i is the number that it can serve at once.
  load,
  /// The penalty for the replica's distance: 0 if it is on this node, 0.25 in the same zone, 0.6 in the same
  /// region, and 1 otherwise.
  zone,
  /// For a call with an affinity key, 0 for the replica that the key hashes to and 1 for all others. That
  /// replica is preferred only while its load is at most `options::hash_balance_factor` times the mean.
  /// Always 0 for a call without a key.
  affinity,
  /// 1 if the cluster suspects that the replica's node has failed, 0.5 if the node is degraded, and otherwise
  /// 0. A node is degraded if several other nodes report packet loss to it, or if its workers lag.
  suspected,
};
inline constexpr std::size_t score_term_count = 6;

/// The unweighted value of each term, indexed by `score_term`.
using term_values = std::array<double, score_term_count>;

std::string_view to_string(score_term term);

/// Normalizes costs (expected times until a call succeeds) so that replicas can be compared. It subtracts the
/// network latency that all replicas share, and adds a constant floor so that tiny differences do not matter.
/// All values are in seconds.
struct cost_scale {
  /// Computes `floor`, a constant that is added to every cost (expected latency) so that tiny differences do
  /// not matter. It is `median_cost - shared_latency`, clamped to [max_floor / 4, max_floor]. It is thus
  /// smaller for fast calls, because a threefold slowdown matters even for a call of 0.3 ms. `max_floor` is
  /// `options::cost_floor`.
  cost_scale(double median_cost, double shared_latency, double max_floor)
      : median(median_cost),
        base_latency(shared_latency),
        floor(std::clamp(median_cost - shared_latency, max_floor / 4, max_floor)) {}

  /// The median, over all replicas, of the expected time until a call succeeds.
  double median;
  /// The lower quartile of the replicas' network latencies.
  double base_latency;
  double floor;

  double adjusted(double cost) const { return std::max(cost - base_latency, 0.) + floor; }
  /// Returns `cost` as a multiple of the median cost, after applying `adjusted()` to both.
  double relative(double cost) const { return adjusted(cost) / adjusted(median); }
};

/// The estimates and flags of one replica from which its score terms are computed.
struct score_inputs {
  bool ejected = false;
  double cost = 0;  // expected seconds until a call to this replica succeeds
  cost_scale costs;
  double load = 0;      // requests queued or running at the replica
  double capacity = 1;  // requests that the replica can serve at once (K_i)
  balancing::distance distance = balancing::distance::same_zone;
  bool suspected = false;
  bool degraded = false;
};

/// Computes the unweighted score terms of one replica. The affinity term is left at 0, because the replica
/// that a key hashes to depends on which others are eligible. Policies that use affinity keys apply that term
/// themselves.
term_values terms_of(const score_inputs& inputs);

/// Returns a replica's score: the sum of each term times its weight, added in enumeration order.
double weighted_sum(const weights& weight, const term_values& terms);

/// Returns the weight of `term`.
double weight_of(const weights& weight, score_term term);

}  // namespace troupe::balancing
