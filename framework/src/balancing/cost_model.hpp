// The cost model: the formulas behind a replica's load-balancing score, in the notation of score.hpp. Each
// one estimates a quantity for one replica from that replica's statistics and from statistics over all
// replicas, such as medians (`pick_baseline`). Times are in seconds.
//
// The functions are inline because some policies evaluate them for every replica on each pick.
#pragma once

#include <algorithm>
#include <cmath>

#include <troupe/balancing/options.hpp>

#include "balancing/stats/decay.hpp"
#include "balancing/stats/outcome_counts.hpp"
#include "balancing/stats/pick_baseline.hpp"
#include "balancing/stats/replica_stats.hpp"
#include "balancing/stats/suspend_time_estimator.hpp"

namespace troupe::balancing {

/// Estimates how many requests from other callers are queued or running at the replica. As the replica's last
/// report ages, the estimate decays from the reported value toward the median of all replicas.
inline double expected_other_load(const replica_stats& stats, const pick_baseline& baseline) {
  if (stats.reported_at < 0) return baseline.median_other_load;
  const double decay = baseline.report_freshness *
                       std::exp(-(baseline.now_seconds - stats.reported_at) * baseline.report_decay_rate);
  return stats.other_load * decay + baseline.median_other_load * (1 - decay);
}

/// Returns the number of this router's requests that are queued or running at the replica: its calls in
/// flight that are not suspended, minus the mean number that are still on the network.
inline double expected_local_load(const replica_stats& stats, const pick_baseline& baseline) {
  return std::max(0., stats.local_active() - baseline.mean_in_transit);
}

/// Returns the number of requests that are queued or running at the replica (R_i in score.hpp). Each of this
/// router's calls counts as more than one, because other routers tend to pick the same replica at the same
/// time.
inline double expected_load(const replica_stats& stats, const pick_baseline& baseline) {
  return expected_local_load(stats, baseline) * baseline.local_call_weight +
         expected_other_load(stats, baseline);
}

/// Returns the replica's number of requests per worker if it were sent one more, but at least 1. That
/// request's expected latency is this number times the service time.
inline double expected_depth(const replica_stats& stats, const pick_baseline& baseline) {
  return std::max(1., (expected_load(stats, baseline) + 1) / stats.workers);
}

/// Returns how much the replica's last known service time still counts, from 1 (fully) down to 0 (the median
/// of all replicas is used instead). This weight decays while the replica sends no load reports, so that a
/// slow replica that has recovered gets traffic again.
inline double service_time_decay(const replica_stats& stats, double decay_time, double now_seconds) {
  // Decay faster than exponentially as the measurement gets old. At low load, a replica that was slow gets no
  // calls until the weight of that measurement is almost 0.
  const double age = std::max(now_seconds - stats.service_time_at, 0.) / decay_time;
  return std::exp(-age * (1 + age / 4));
}

/// Returns the replica's expected service time for an average request, in seconds. The result lies between
/// the replica's own measurement and the median of all replicas. It is closer to the median if the
/// measurement is old, or if such measurements have predicted later requests poorly.
inline double expected_service_time(const replica_stats& stats, const pick_baseline& baseline,
                                    double now_seconds) {
  if (stats.service_time <= 0) return baseline.median_service_time;
  return baseline.median_service_time + (stats.service_time - baseline.median_service_time) *
                                            service_time_decay(stats, baseline.decay_time, now_seconds) *
                                            baseline.predictability;
}

/// Estimates the network latency to the replica, in seconds: the part of a round trip that is neither
/// queueing nor service time. The estimate may be negative. As it ages, it decays toward `fleet_latency`, the
/// mean of all replicas. It decays faster if it is based on few samples, because the first responses of a
/// process are unusually slow (new connections, cold code).
inline double expected_network_latency(const replica_stats& stats, double fleet_latency, double now_seconds,
                                       double decay_time) {
  /// An estimate from fewer samples than this decays proportionally faster.
  constexpr double reliable_sample_count = 10;
  if (stats.is_unmeasured()) return fleet_latency;
  const double effective_decay_time = decay_time * std::clamp(stats.samples / reliable_sample_count, .1, 1.);
  const double decay = decay_after(now_seconds - stats.last_response_at, effective_decay_time);
  return stats.network_latency * decay + fleet_latency * (1 - decay);
}

/// Returns how many seconds a handler is expected to spend suspended in `co_await`, at a replica whose
/// handlers have been suspended unusually long. Without new samples, the result decays toward the median of
/// all replicas. If the latest samples look normal, the median is returned at once, because the replica would
/// otherwise get too few calls to prove its recovery.
inline double expected_suspend_time(const suspend_time_estimator& estimator, const pick_baseline& baseline) {
  if (estimator.seems_recovered(baseline.median_suspend_time)) return baseline.median_suspend_time;
  const double decay = decay_after(baseline.now_seconds - estimator.sampled_at, baseline.decay_time);
  return baseline.median_suspend_time +
         std::max(std::min(estimator.median.value(), estimator.last) - baseline.median_suspend_time, 0.) *
             decay;
}

/// Returns the expected queueing time behind `queued` requests per worker, at a replica whose recent requests
/// took `service_time` each.
///
/// Only the first four queued requests are assumed to take `service_time`, and the rest the median of all
/// replicas. The replica may look fast only because its recent requests were cheap, and a long queue would
/// multiply that error.
inline double expected_queue_time(double service_time, double queued, const pick_baseline& baseline) {
  constexpr double max_queued_at_own_speed = 4;  // queued requests per worker that cost `service_time` each
  return service_time * std::min(queued, max_queued_at_own_speed) +
         baseline.median_service_time * std::max(queued - max_queued_at_own_speed, 0.);
}

/// Returns the expected latency of a request that does not fail (L_i in score.hpp): network latency + queue
/// time + service time + `suspend_time`, the time that the handler spends awaiting. If the replica stops
/// responding to this router's calls, the estimate grows with the time since its last response.
inline double expected_latency(const replica_stats& stats, double suspend_time,
                               const pick_baseline& baseline) {
  constexpr double overdue_factor = 2;  // responses are overdue after this many expected latencies
  const double network_latency = std::max(
      expected_network_latency(stats, baseline.network_latency, baseline.now_seconds, baseline.decay_time),
      0.);
  const double service_time = expected_service_time(stats, baseline, baseline.now_seconds);
  const double latency = network_latency +
                         expected_queue_time(service_time, expected_depth(stats, baseline) - 1, baseline) +
                         service_time * baseline.group_weight + suspend_time;
  if (stats.local_active() <= 0) return latency;
  return latency + std::max(0., baseline.now_seconds - stats.quiet_since - overdue_factor * latency);
}

/// Returns the expected time until a call succeeds, in seconds, including failed attempts. It is C_i in
/// score.hpp: (latency + failure rate * failure penalty) / max(success rate, .02).
inline double expected_cost(const replica_stats& stats, double suspend_time, const outcome_counts& counts,
                            const pick_baseline& baseline, const options& settings) {
  constexpr double min_success_rate = .02;  // caps the cost at that of 50 attempts
  const double success_rate = counts.success_rate(baseline, settings);
  // Errors usually return quickly, which makes a broken replica look fast. To offset this, take the amount by
  // which its error rate exceeds the lowest of any replica, and assume that this share of calls takes as long
  // as a success.
  const double extra_errors = std::max(counts.error_share() - baseline.min_error_share, 0.);
  const double latency = std::max(expected_latency(stats, suspend_time, baseline),
                                  extra_errors * baseline.success_latency + suspend_time);
  return (latency + (1 - success_rate) * baseline.failure_penalty) / std::max(success_rate, min_success_rate);
}

/// Returns the number of requests that the replica can serve at once (K_i in score.hpp). The result is
/// reduced during slow start and after the replica has rejected a request because of overload.
inline double expected_capacity(const replica_stats& stats, double now_seconds, const options& settings) {
  constexpr double initial_share = .25;
  double share = 1;
  if (stats.slow_start_at >= 0 && settings.slow_start_window > 0s) {
    const double progress = (now_seconds - stats.slow_start_at) / to_seconds(settings.slow_start_window);
    share = std::min(1., initial_share + (1 - initial_share) * progress);
  }
  if (stats.overload_cut > 0) share *= 1 - stats.capacity_cut(now_seconds);
  return std::min(stats.workers, stats.limit) * share;
}

}  // namespace troupe::balancing
