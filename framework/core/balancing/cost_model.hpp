// The cost model: the formulas behind a replica's load-balancing score, in the notation of score.hpp. Each
// one estimates a quantity for one replica from that replica's statistics and from statistics over all
// replicas, such as medians (`pick_baseline`). Times are in seconds.
//
// The functions are inline because some policies evaluate them for every replica on each pick.
#pragma once

#include <algorithm>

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
  return baseline.median_other_load +
         (stats.other_loads[baseline.waits_long] - baseline.median_other_load) * weight;
}

/// Returns the number of requests in flight at the replica (R in score.hpp). Each of this router's calls
/// counts as more than one, because other routers tend to pick the same replica at the same time. A replica
/// with a reduced weight counts as correspondingly busier.
inline double expected_load(const replica_stats& stats, const pick_baseline& baseline) {
  return (stats.local_loads[baseline.waits_long] * baseline.local_call_weight +
          expected_other_load(stats, baseline)) /
         stats.weight;
}

/// Returns `expected_load`, scaled up as far as the replica's assumed capacity is reduced. It is reduced if
/// the replica has been rejecting requests, or has joined and not responded yet, because it may hang.
inline double effective_load(const replica_stats& stats, const pick_baseline& baseline) {
  constexpr double unproven_capacity = .25;
  double load = expected_load(stats, baseline);
  if (!stats.has_responded && baseline.now_seconds < stats.slow_start_end) load /= unproven_capacity;
  return (load + 1) / (1 - stats.capacity_cut(baseline.now_seconds)) - 1;
}

/// Returns one of a replica's times, given its `own` measurement (0 if unknown) and the `weight` that this
/// still has. A time above the `median` decays toward it, so that one slow request is soon forgotten.
inline double expected_time(double own, double weight, double median) {
  return own > 0 && own < median ? own : median + (own - median) * weight;
}

/// Returns `median` if `time` is within `noise_factor` of it. All callers see the same error of an average,
/// and would send too many calls to whichever replica it favors.
inline double without_noise(double time, double median, double noise_factor) {
  return time < median * noise_factor && median < time * noise_factor ? median : time;
}

/// Returns by how much the replica's handlers take longer than those of the fast replicas, or 0. The long-run
/// service time keeps a few unlucky requests from counting, and the recent one lets a single retest clear it.
inline double measured_slowness(const method_times& times, const pick_baseline& baseline) {
  return std::max(std::min(times.service, times.long_run_service) - baseline.slow_threshold, 0.);
}

/// Returns true if the replica was slow, and the next call may test whether it still is.
inline bool is_due_for_retest(const replica_stats& stats, const method_times& times,
                              const pick_baseline& baseline) {
  constexpr double max_pause_seconds = 30;  // The budget refills too slowly if calls are rare.
  if (measured_slowness(times, baseline) == 0 ||
      times.weight(stats, baseline.now_seconds, baseline.min_lifetime) >= .5)
    return false;
  return baseline.may_retest ||
         baseline.now_seconds - std::max(times.measured_at, times.last_call_at) > max_pause_seconds;
}

/// Returns true if the replica is in slow start, and has had less than its minimum share since its last call.
/// That share rises from 0 to an even share.
inline bool is_owed_call(const replica_stats& stats, const method_times& times,
                         const pick_baseline& baseline) {
  if (!times.is_in_slow_start(stats, baseline.now_seconds)) return false;
  const double progress = 1 - (stats.slow_start_end - baseline.now_seconds) / baseline.slow_start_seconds;
  return progress * (baseline.call_count - times.last_call) >= baseline.replica_count;
}

struct replica_speed {
  replica_times times;
  double max_requests = 0;  // `times.per_request` applies to this many requests, and the median to the rest
  double slowness = 0;      // E in score.hpp
};

/// Returns `expected_time` for each of the replica's times, and the load up to which they can be trusted.
inline replica_speed expected_speed(const replica_stats& stats, const method_times& times,
                                    const pick_baseline& baseline) {
  // A replica may look fast only because its last requests were cheap, and a burst would multiply that error.
  // Its own speed therefore applies up to this multiple of its average load, and to less as it gets stale.
  constexpr double max_extrapolation = 4;
  const replica_times& median = baseline.median_times;
  double reported = times.weight(stats, baseline.now_seconds, baseline.min_lifetime);
  double slowness = measured_slowness(times, baseline);
  // A replica that is due for a call competes as a typical one. Its load and failures still count.
  if (is_owed_call(stats, times, baseline) || is_due_for_retest(stats, times, baseline))
    reported = slowness = 0;
  else if (slowness > 0)
    reported = 1;  // Proven slowness does not expire.
  // Otherwise a replica that has had few requests at once would look unable to take more, and never get them.
  const bool may_take_more =
      times.latency <= baseline.normal_latency && stats.workers >= baseline.max_workers;
  const double network = stats.network_weight(baseline.now_seconds, baseline.min_lifetime);
  return {.times = {.network = expected_time(stats.network, network, median.network),
                    .service = expected_time(times.service, reported, median.service),
                    .per_request =
                        expected_time(times.per_request, may_take_more ? 0 : reported, median.per_request)},
          .max_requests = max_extrapolation * times.concurrency * reported,
          .slowness = slowness};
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
                        const pick_baseline& baseline) {
  expected.load =
      std::max(effective_load(stats, baseline), counts.extra_error_share(baseline) * baseline.max_load);
  const double cost = expected_cost(expected_latency(stats, expected.speed, expected.load, baseline),
                                    expected.success_rate, counts, baseline);
  expected.cost = !stats.was_tried      ? baseline.p75_cost
                  : stats.has_responded ? cost
                                        : std::max(cost, baseline.p75_cost);
}

}  // namespace troupe::balancing
