#include <algorithm>

#include <troupe/balancing/replica_estimates.hpp>

#include "balancing/cost_model.hpp"
#include "balancing/replica_table.hpp"
#include "balancing/stats/service_stats.hpp"

namespace troupe::balancing {

const replica_info& replica_estimates::info(replica_index i) const { return table_->info(i); }

const pick_baseline& replica_estimates::baseline() const { return method_->baseline(); }

std::uint32_t replica_estimates::local_in_flight(replica_index i) const {
  return stats_->for_replica(i).local_in_flight;
}

double replica_estimates::load(replica_index i) const {
  return expected_load(stats_->for_replica(i), baseline());
}

double replica_estimates::scored_load(replica_index i) const {
  return std::max(effective_load(stats_->for_replica(i), baseline(), *settings_),
                  method_->counts(i).extra_error_share(baseline()) * baseline().max_load);
}

double replica_estimates::capacity(replica_index i) const {
  const replica_stats& stats = stats_->for_replica(i);
  const double now = baseline().now_seconds;
  return stats.workers * slow_start_share(stats, now, *settings_) * (1 - stats.capacity_cut(now));
}

double replica_estimates::utilization(replica_index i) const { return (load(i) + 1) / capacity(i); }

double replica_estimates::latency(replica_index i) const {
  return expected_latency(stats_->for_replica(i), load(i), baseline());
}

double replica_estimates::cost(replica_index i) const { return cost_at(i, scored_load(i)); }

double replica_estimates::cost_at(replica_index i, double load) const {
  const replica_stats& stats = stats_->for_replica(i);
  if (!stats.was_tried) return baseline().p75_cost;
  const double expected =
      expected_cost(expected_latency(stats, load, baseline()), method_->counts(i), baseline(), *settings_);
  return stats.has_responded ? expected : std::max(expected, baseline().p75_cost);
}

cost_scale replica_estimates::costs() const {
  return {baseline().median_cost, baseline().median_times.network, to_seconds(settings_->cost_floor)};
}

double replica_estimates::relative_service_time(replica_index i) const {
  return expected_times(stats_->for_replica(i), baseline()).service / baseline().median_times.service;
}

double replica_estimates::success_rate(replica_index i) const {
  return method_->counts(i).success_rate(baseline(), *settings_);
}

bool replica_estimates::is_unmeasured(replica_index i) const { return !stats_->for_replica(i).has_responded; }

bool replica_estimates::is_awaiting_first_response(replica_index i) const {
  return is_unmeasured(i) && stats_->for_replica(i).is_silent();
}

bool replica_estimates::is_deprioritized(replica_index i) const {
  return table_->has_flag(i, health_flag::suspected) || is_awaiting_first_response(i);
}

bool replica_estimates::needs_trial(replica_index i) const {
  return !table_->has_flag(i, health_flag::suspected) &&
         (method_->outliers().needs_trial(i) || !stats_->for_replica(i).was_tried);
}

bool replica_estimates::is_ejected(replica_index i) const {
  return table_->has_flag(i, health_flag::unresponsive) || method_->outliers().is_excluded(i);
}

term_values replica_estimates::terms(replica_index i) const { return terms_of(inputs(i)); }

score_inputs replica_estimates::inputs(replica_index i) const {
  const double requests = scored_load(i);
  return {.ejected = is_ejected(i),
          .cost = cost_at(i, requests),
          .costs = costs(),
          .load = requests,
          .median_load = baseline().median_load[static_cast<std::size_t>(table_->distance_to(i))],
          .distance = table_->distance_to(i),
          .suspected = table_->has_flag(i, health_flag::suspected)};
}

float replica_estimates::computed_score(replica_index i) const {
  return needs_trial(i) ? -1 : static_cast<float>(weighted_sum(settings_->weight, terms(i)));
}

}  // namespace troupe::balancing
