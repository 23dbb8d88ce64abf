// What is to be expected of a replica at a given moment: the formulas behind the score (score.hpp), each as
// written there, over what is known of the replica and of its peers. Times are in seconds.
//
// Inline, since a policy that compares everybody evaluates them for everybody.
#pragma once

#include <algorithm>
#include <cmath>

#include <troupe/balancing/options.hpp>

#include "balancing/stats/outcome_counts.hpp"
#include "balancing/stats/pick_baseline.hpp"
#include "balancing/stats/replica_stats.hpp"
#include "balancing/stats/suspend_time_estimator.hpp"

namespace troupe::balancing {

/// Others' requests there: as reported, fading toward the median of all.
inline double expected_others(const replica_stats& of, const pick_baseline& at) {
  if (of.reported < 0) return at.others_median;
  const double kept = at.news_kept * std::exp(-(at.seconds - of.reported) * at.report_fading);
  return of.others * kept + at.others_median * (1 - kept);
}

/// Requests of ours there: those in flight, but for as many as are usually on their way.
inline double expected_own(const replica_stats& of, const pick_baseline& at) {
  return std::max(0., of.own_at_work() - at.on_the_way);
}

/// R_i: requests there that want a worker, ours (counted also for the other routers that choose as we do) and
/// others'.
inline double expected_load(const replica_stats& of, const pick_baseline& at) {
  return expected_own(of, at) * at.own_scale + expected_others(of, at);
}

/// Requests per worker with one more, >= 1: how many times its service time that one takes.
inline double expected_depth(const replica_stats& of, const pick_baseline& at) {
  return std::max(1., (expected_load(of, at) + 1) / of.workers);
}

/// What is left as of `seconds` of how much its service time differs from the usual: without news less and
/// less, so that a replica that has recovered is found out, not remembered.
inline double service_kept(const replica_stats& of, double memory, double seconds) {
  // Faster than e^-x in the end: at little load nobody would try it before nothing is left of the difference.
  const double age = std::max(seconds - of.service_at, 0.) / memory;
  return std::exp(-age * (1 + age / 4));
}

/// A mean request's, as of `seconds`; by as much as differences are trusted.
inline double expected_service(const replica_stats& of, const pick_baseline& at, double seconds) {
  if (of.service <= 0) return at.service;
  return at.service + (of.service - at.service) * service_kept(of, at.memory, seconds) * at.trust;
}

/// What of a round trip is neither wait nor service, signed. `usual`: its peers'. The first answers of a
/// process come late (connections, code that nobody has touched yet): the fewer there were, the sooner they
/// are forgotten.
inline double expected_path(const replica_stats& of, double usual, double seconds, double memory) {
  constexpr double samples_many = 10;  // what fewer say is forgotten sooner, in proportion
  if (of.is_unseen()) return usual;
  const double lasts = memory * std::clamp(of.samples / samples_many, .1, 1.);
  const double kept = std::exp(-(seconds - of.last_answer) / lasts);
  return of.path * kept + usual * (1 - kept);
}

/// The await time of a replica that is an outlier. It decays toward the median of all replicas without new
/// samples. It is that median while the replica seems to have recovered; otherwise the replica would get too
/// few calls to prove it.
inline double expected_awaited(const suspend_time_estimator& of, const pick_baseline& at) {
  if (of.seems_recovered(at.awaited)) return at.awaited;
  const double kept = std::exp(-(at.seconds - of.noted) / at.memory);
  return at.awaited + std::max(std::min(of.median.value(), of.last) - at.awaited, 0.) * kept;
}

/// The time behind `queued` requests per worker, at a replica whose recent requests took `service` each.
///
/// Only the first few count at the replica's own service time, and the rest at the median. A replica's
/// recent requests may just have been cheaper than its peers', and a burst would multiply that error by its
/// size.
inline double expected_queue_time(double service, double queued, const pick_baseline& at) {
  constexpr double at_own_speed = 4;  // requests per worker
  return service * std::min(queued, at_own_speed) + at.service * std::max(queued - at_own_speed, 0.);
}

/// L_i: what a request takes there, failures left out: the way, the wait for a worker, its own work, and what
/// it awaits; more where nothing is heard from it though calls of ours are at work there. `awaited`: of
/// expected_awaited.
inline double expected_latency(const replica_stats& of, double awaited, const pick_baseline& at) {
  constexpr double patience = 2;  // expected latencies without news: then they are late
  const double path = std::max(expected_path(of, at.path, at.seconds, at.memory), 0.);
  const double service = expected_service(of, at, at.seconds);
  const double usual =
      path + expected_queue_time(service, expected_depth(of, at) - 1, at) + service * at.weight + awaited;
  if (of.own_at_work() <= 0) return usual;
  return usual + std::max(0., at.seconds - of.quiet_since - patience * usual);
}

/// C_i = (L_i + (1 - p_i) P) / max(p_i, .02): what a success costs there.
inline double expected_cost(const replica_stats& of, double awaited, const outcome_counts& counts,
                            const pick_baseline& at, const options& settings) {
  constexpr double min_success_rate = .02;  // bounds what a failure can cost: 50 tries
  const double p = counts.success(at, settings);
  // Errors are usually fast. A replica must not look fast because it returns more of them than the best one.
  const double extra_errors = std::max(counts.error_share() - at.errors_least, 0.);
  const double latency =
      std::max(expected_latency(of, awaited, at), extra_errors * at.success_latency + awaited);
  return (latency + (1 - p) * at.penalty) / std::max(p, min_success_rate);
}

/// K_i: how many it can serve at once, while it is cold or has just refused for overload: fewer.
inline double expected_capacity(const replica_stats& of, double seconds, const options& settings) {
  constexpr double cold_share = .25;
  double share = 1;
  if (of.warm_since >= 0 && settings.slow_start_window > 0s) {
    const double warmth = (seconds - of.warm_since) / to_seconds(settings.slow_start_window);
    share = std::min(1., cold_share + (1 - cold_share) * warmth);
  }
  if (of.shed > 0) share *= 1 - of.capacity_cut(seconds);
  return std::min(of.workers, of.limit) * share;
}

}  // namespace troupe::balancing
