// The score: S = sum of w_i * s_i over six terms, every s_i in [0, 1]; the lowest S wins.
//
// The intuition: a replica's price is how long a request is expected to take there, failures paid for by
// their consequences (`cost`), plus how full it is (`load`), because a long queue is a risk that the
// expectation does not show. The other terms are reasons of another kind, as 0 or 1 with a weight.
//
// A linear mix of latency and load is worse than load alone (Prequal, NSDI'24, section 5.3); this is none:
// `cost` is C3's and peak EWMA's product of service time and queue, corrected for failures, and both terms
// saturate, so that no single one can drown the others.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include <troupe/balancing/options.hpp>
#include <troupe/balancing/replica.hpp>

namespace troupe::balancing {

enum class score_term : std::size_t {
  /// 1 while the replica is ejected, is being tried again by one call, or its link does not answer; else 0.
  ejected,
  /// x / (1 + x), x = (C_i - way + floor) / (median C - way + floor), all s. way: what every replica's path
  /// has, the lower quartile. floor: options::cost_floor, see cost_scale.
  ///
  /// C_i = (L_i + (1 - p_i) P) / max(p_i, .02): the expected time to a success. Unseen: at least the 75th
  /// percentile.
  /// In C_i, L_i is at least (its share of application errors - the lowest share) * the latency of a success.
  ///
  /// L_i = path_i + service_i * (max(1, (R_i + 1) / workers_i) - 1 + weight(method)) + awaited_i(method);
  /// more where nothing has been heard from it for twice that, though calls of ours are at work there.
  /// Queued requests beyond four per worker count at the median service time instead of service_i.
  ///
  /// service_i: its worker time per request as reported, fading toward the median with
  /// options::latency_decay, by as much as such differences last (latency_predictability).
  /// R_i: requests there that want a worker, ours and others'.
  /// awaited_i: what handlers of the method await there beside their work, the median. It is the same
  /// for all replicas but outliers (suspend_time_estimator.hpp).
  /// p_i: smoothed share of successes of the method group, without the errors that it has more of than its
  /// peers (outcome_counts.hpp), less after a surprising failure (`doubt_period`).
  /// P = max(p99, 10 medians) of the round trip.
  cost,
  /// u / (1 + u), u = (R_i + 1) / K_i, requests per request it can serve at once.
  load,
  /// 0 this node, .25 same zone, .6 same region, 1 elsewhere.
  zone,
  /// With a key: 0 for its owner while the owner's R_i + 1 is at most 1.25 of the mean, 1 for all others.
  /// Without: 0.
  affinity,
  /// 1 while membership suspects its node, .5 while that node is degraded (several others see its packets
  /// lost, or its own workers lag); else 0.
  suspected,
};
inline constexpr std::size_t score_term_count = 6;

using term_values = std::array<double, score_term_count>;

std::string_view to_string(score_term term);

/// What costs are compared by, s: what they have beyond the way that every replica's path has.
struct cost_scale {
  /// `floor_max`: options::cost_floor. Where calls are short, less of it: three times .3 ms is much.
  cost_scale(double median_cost, double way_of_all, double floor_max)
      : median(median_cost),
        base_latency(way_of_all),
        floor(std::clamp(median_cost - way_of_all, floor_max / 4, floor_max)) {}

  double median;
  double base_latency;
  double floor;

  double adjusted(double cost) const { return std::max(cost - base_latency, 0.) + floor; }
  /// 1 for the median.
  double relative(double cost) const { return adjusted(cost) / adjusted(median); }
};

/// What the terms are made of.
struct score_inputs {
  bool ejected = false;
  double cost = 0;  // C_i, s
  cost_scale costs;
  double load = 0;      // R_i
  double capacity = 1;  // K_i
  balancing::distance distance = balancing::distance::same_zone;
  bool suspected = false;
  bool degraded = false;
};

/// s_i of one replica. The affinity term is left 0: whose key it is depends on who else may be picked, and is
/// looked at by the policies that mind keys.
term_values terms_of(const score_inputs& of);

/// S, in the order of the enumeration.
double weighted_sum(const weights& w, const term_values& s);

/// The weight of a term.
double weight_of(const weights& all, score_term term);

}  // namespace troupe::balancing
