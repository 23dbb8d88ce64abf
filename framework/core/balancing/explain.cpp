// The data for `troupe explain`: the terms of each replica's score, and the reason if a replica is excluded.
#include <algorithm>
#include <string>
#include <utility>

#include <troupe/balancing/policy.hpp>

#include "balancing/cost_model.hpp"
#include "balancing/replica_set.hpp"
#include "balancing/score.hpp"

namespace troupe::balancing {

namespace {

term_inputs term_inputs_of(const replica_estimates& estimates, replica_index i, const replica_stats& stats,
                           const method_times& times, const score_inputs& inputs) {
  const double now = estimates.baseline().now_seconds;
  return {.is_measured = !estimates.is_unmeasured(i),
          .latency = estimates.latency(i),
          .success_rate = estimates.success_rate(i),
          .cost = inputs.cost,
          .median_cost = inputs.costs.median,
          .relative_cost = inputs.costs.relative(inputs.cost),
          .service_time = std::min(times.service, times.long_run_service),
          .slowness = inputs.slowness,
          .load = inputs.load,
          .median_load = inputs.median_load,
          .distance = estimates.info(i).distance,
          .slow_start_left = times.is_in_slow_start(stats, now) ? stats.slow_start_end - now : 0};
}

/// Returns the reason why replica `i` is currently excluded, or an empty string if it can be picked.
std::string exclusion_reason_of(const replica_table& table, replica_index i,
                                const outlier_detector& detector) {
  if (table.has_flag(i, health_flag::unreachable) && table.has_flag(i, health_flag::outside_aperture))
    return "outside aperture: not among the replicas that this node balances over, so it is connected only "
           "on demand";
  if (table.has_flag(i, health_flag::unreachable))
    return "unreachable: no connection, or the connection cannot accept more calls";
  if (table.has_flag(i, health_flag::unresponsive)) return "unresponsive: no response to keepalive pings";
  if (const health state = detector.state_of(i); state != health::healthy) {
    std::string reason =
        (state == health::ejected ? "ejected: " : "probing: ") + std::string(detector.ejection_reason(i));
    if (detector.is_in_panic_mode())
      reason += " (ejection ignored because more than half of the replicas are ejected)";
    return reason;
  }
  if (table.has_flag(i, health_flag::silent)) return "unresponsive: the response to a ping is late";
  if (table.has_flag(i, health_flag::draining))
    return "draining: the node is shutting down, or the service is not ready";
  return {};
}

}  // namespace

std::vector<candidate> replica_set::explain(std::uint32_t group, time_point now) const {
  service_stats stats = stats_;  // a copy, because bringing the statistics up to date can end ejections
  const method_stats& method = stats.prepare_pick(group, now);
  const replica_estimates view(*settings_, table_, stats, method);
  const double now_seconds = view.baseline().now_seconds;
  double total_picks = 0;
  for (replica_index i = 0; i < table_.size(); ++i) total_picks += shares_.recent_picks(i, now_seconds);
  const auto metrics = stats.metrics().explain(now_seconds);
  std::vector<candidate> entries;
  for (replica_index i = 0; i < table_.size(); ++i) {
    if (has_flag(i, health_flag::absent)) continue;
    if (!has_flag(i, health_flag::unresponsive)) stats.outliers(group).expire_ejection(i, now);
    const score_inputs inputs = view.inputs(i, view.forecast_of(i));
    const outlier_detector& detector = method.outliers();
    candidate entry;
    entry.node = info(i).node;
    entry.name = info(i).name;
    entry.address = info(i).address;
    entry.terms = describe_terms(settings_->weight, balancing::terms_of(inputs), built_in_term_count);
    entry.terms.insert(entry.terms.end(), metrics[i].begin(), metrics[i].end());
    entry.inputs = term_inputs_of(view, i, stats.for_replica(i), method.times(i), inputs);
    for (const auto& part : entry.terms) entry.score += part.weight * part.value;
    entry.in_flight = stats.for_replica(i).local_in_flight;
    entry.recent_picks = shares_.recent_picks(i, now_seconds);
    entry.share = total_picks > 0 ? entry.recent_picks / total_picks : 0;
    if (detector.state_of(i) == health::ejected) entry.ejected_until = detector.ejected_until(i);
    entry.exclusion_reason = exclusion_reason_of(table_, i, detector);
    entries.push_back(std::move(entry));
  }
  std::stable_sort(entries.begin(), entries.end(),
                   [](const candidate& a, const candidate& b) { return a.score < b.score; });
  return entries;
}

}  // namespace troupe::balancing
