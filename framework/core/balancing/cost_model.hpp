// The cost model: the formulas behind a replica's load-balancing score, in the notation of score.hpp. Each
// one estimates a quantity for one replica from that replica's statistics and from statistics over all
// replicas, such as medians (`pick_baseline`). Times are in seconds.
//
// The functions are inline because some policies evaluate them for every replica on each pick.
#pragma once

#include <algorithm>

#include "balancing/options.hpp"
#include "balancing/stats/math.hpp"
#include "balancing/stats/outcome_counts.hpp"
#include "balancing/stats/pick_baseline.hpp"
#include "balancing/stats/replica_stats.hpp"

namespace troupe::balancing {

/// Estimates how many requests from other callers are in flight at the replica. As the replica's last report
/// ages, the estimate decays from the reported value toward the median of all replicas.
inline double expected_other_load(const replica_stats& stats, const pick_baseline& baseline) {
  if (stats.reported_at < 0) return baseline.median_other_load;
  const double weight = baseline.report_freshness *
                        decay_after(baseline.now_seconds - stats.reported_at, baseline.report_decay_time);
  return baseline.median_other_load + (stats.other_load - baseline.median_other_load) * weight;
}

/// Returns the number of requests in flight at the replica (R in score.hpp). Each of this router's calls
/// counts as more than one, because other routers tend to pick the same replica at the same time. A replica
/// with a reduced weight counts as correspondingly busier.
inline double expected_load(const replica_stats& stats, const pick_baseline& baseline) {
  return (stats.local_load * baseline.local_call_weight + expected_other_load(stats, baseline)) /
         stats.weight;
}

/// Returns the share of its capacity that the replica is assumed to have during slow start, in (0, 1].
inline double slow_start_share(const replica_stats& stats, double now_seconds, const options& settings) {
  constexpr double initial_share = .25;
  if (settings.slow_start_window <= 0s) return 1;
  if (!stats.was_tried) return initial_share;
  const double progress = (now_seconds - stats.slow_start_at) / to_seconds(settings.slow_start_window);
  return std::min(1., initial_share + (1 - initial_share) * progress);
}

/// Returns `expected_load`, scaled up as far as the replica's assumed capacity is reduced. An idle replica
/// thus gets its full share of the calls during slow start, but not if it has been rejecting them.
inline double effective_load(const replica_stats& stats, const pick_baseline& baseline,
                             const options& settings) {
  const double load =
      expected_load(stats, baseline) / slow_start_share(stats, baseline.now_seconds, settings);
  return (load + 1) / (1 - stats.capacity_cut(baseline.now_seconds)) - 1;
}

/// Returns one of a replica's times, given its `own` measurement (0 if unknown) and the `weight` that this
/// still has. A time above the `median` decays toward it, so that a slow replica is tried again.
inline double expected_time(double own, double weight, double median) {
  return own > 0 && own < median ? own : median + (own - median) * weight;
}

/// Returns `median` if `time` is within `noise_factor` of it. All callers see the same error of an average,
/// and would send too many calls to whichever replica it favors.
inline double without_noise(double time, double median, double noise_factor) {
  return time < median * noise_factor && median < time * noise_factor ? median : time;
}

struct replica_speed {
  replica_times times;
  double max_requests = 0;  // `times.per_request` applies to this many requests, and the median to the rest
};

/// Returns `expected_time` for each of the replica's times, and the load up to which they can be trusted.
inline replica_speed expected_speed(const replica_stats& stats, const pick_baseline& baseline) {
  // A replica may look fast only because its last requests were cheap, and a burst would multiply that error.
  // Its own speed therefore applies up to this multiple of its average load, and to less as it gets stale.
  constexpr double max_extrapolation = 4;
  const replica_times& median = baseline.median_times;
  const double reported = stats.reported_times_weight(baseline.now_seconds, baseline.min_lifetime);
  const double network = stats.network_weight(baseline.now_seconds, baseline.min_lifetime);
  return {.times = {.network = expected_time(stats.times.network, network, median.network),
                    .service = expected_time(stats.times.service, reported, median.service),
                    .per_request = expected_time(stats.times.per_request, reported, median.per_request)},
          .max_requests = max_extrapolation * stats.concurrency * reported};
}

/// Returns the expected latency of a request that does not fail (L in score.hpp), if it finds `load` requests
/// at the replica. If the replica has stopped responding to this router, the estimate grows with its silence.
inline double expected_latency(const replica_stats& stats, const replica_speed& speed, double load,
                               const pick_baseline& baseline) {
  constexpr double overdue_factor = 2;  // responses are overdue after this many expected latencies
  const double median = baseline.median_times.per_request;
  const double workers = stats.workers;
  const double requests = std::max(load + 1, workers);
  const double at_own_speed = std::clamp(speed.max_requests, workers, requests);
  const double latency =
      speed.times.network +
      without_noise(speed.times.per_request, median, baseline.noise_factor) * at_own_speed +
      median * (requests - at_own_speed);
  if (!stats.is_silent()) return latency;
  return latency + std::max(0., baseline.now_seconds - stats.silent_since - overdue_factor * latency);
}

/// Returns the expected time until a call succeeds, including failed attempts (C in score.hpp).
inline double expected_cost(double latency, double success_rate, const outcome_counts& counts,
                            const pick_baseline& baseline) {
  constexpr double min_success_rate = .02;  // caps the cost at that of 50 attempts
  constexpr double error_factor = 2;        // an error counts as this many times the latency of a success
  latency = std::max(latency, error_factor * counts.extra_error_share(baseline) * baseline.success_latency);
  return (latency + (1 - success_rate) * baseline.failure_penalty) / std::max(success_rate, min_success_rate);
}

/// The estimates behind one replica's score. The redirect threshold and `troupe explain` read the same
/// values.
struct forecast {
  replica_speed speed;
  double success_rate = 1;
  double load = 0;  // `effective_load`, raised if the replica returns more application errors than others
  double cost = 0;  // see `replica_estimates::cost`
};

/// Recomputes the estimates that change when this router sends the replica a call.
inline void update_load(forecast& expected, const replica_stats& stats, const outcome_counts& counts,
                        const pick_baseline& baseline, const options& settings) {
  expected.load = std::max(effective_load(stats, baseline, settings),
                           counts.extra_error_share(baseline) * baseline.max_load);
  const double cost = expected_cost(expected_latency(stats, expected.speed, expected.load, baseline),
                                    expected.success_rate, counts, baseline);
  expected.cost = !stats.was_tried      ? baseline.p75_cost
                  : stats.has_responded ? cost
                                        : std::max(cost, baseline.p75_cost);
}

}  // namespace troupe::balancing
