#include <algorithm>
#include <cmath>

#include <troupe/balancing/policy.hpp>

#include "balancing/cost_model.hpp"
#include "balancing/lowest_score.hpp"
#include "balancing/replica_table.hpp"
#include "balancing/score.hpp"
#include "balancing/score_cache.hpp"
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

double replica_estimates::capacity(replica_index i) const {
  const replica_stats& stats = stats_->for_replica(i);
  return stats.workers * (1 - stats.capacity_cut(baseline().now_seconds));
}

double replica_estimates::utilization(replica_index i) const { return (load(i) + 1) / capacity(i); }

double replica_estimates::latency(replica_index i) const {
  const replica_stats& stats = stats_->for_replica(i);
  return expected_latency(stats, expected_speed(stats, method_->times(i), baseline()), load(i), baseline());
}

double replica_estimates::cost(replica_index i) const { return forecast_of(i).cost; }

cost_scale replica_estimates::costs() const {
  return {baseline().median_cost, baseline().median_times.network, to_seconds(settings_->cost_floor)};
}

double replica_estimates::relative_service_time(replica_index i) const {
  return expected_speed(stats_->for_replica(i), method_->times(i), baseline()).times.service /
         baseline().median_times.service;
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

forecast replica_estimates::forecast_of(replica_index i) const {
  forecast expected{expected_speed(stats_->for_replica(i), method_->times(i), baseline()), success_rate(i)};
  update_load(i, expected);
  return expected;
}

void replica_estimates::update_load(replica_index i, forecast& expected) const {
  balancing::update_load(expected, stats_->for_replica(i), method_->counts(i), baseline());
}

score_inputs replica_estimates::inputs(replica_index i, const forecast& expected) const {
  const auto distance_index = static_cast<std::size_t>(table_->distance_to(i));
  score_inputs inputs{.ejected = is_ejected(i),
                      .cost = expected.cost,
                      .costs = costs(),
                      .slowness = expected.speed.slowness,
                      .load = expected.load,
                      .median_load = baseline().median_load[distance_index],
                      .zone = baseline().zone_terms[distance_index],
                      .suspected = table_->has_flag(i, health_flag::suspected),
                      .metrics = stats_->metrics().weighted_sum(i, baseline().now_seconds)};
  if (const stream_stats& streams = method_->streams(); !streams.empty()) {
    inputs.median_load -= streams.excess_load(i, stats_->for_replica(i));
    inputs.cost += inputs.costs.adjusted(inputs.cost) * (streams.slowdown(i, baseline().now_seconds) - 1);
  }
  return inputs;
}

float replica_estimates::computed_score(replica_index i, const forecast& expected) const {
  if (needs_trial(i)) return -1;
  return static_cast<float>(weighted_sum(settings_->weight, terms_of(inputs(i, expected))));
}

candidates::candidates(const replica_estimates& estimates, const score_cache& cache,
                       std::vector<float>& scratch)
    : replica_estimates(estimates),
      indices_(cache.eligible()),
      cache_(&cache),
      scratch_(&scratch),
      is_full_list_(true) {}

bool candidates::contains(replica_index i) const {
  return is_full_list_ ? cache_->contains(i) : std::binary_search(indices_.begin(), indices_.end(), i);
}

float candidates::score(replica_index i) const {
  return cache_->contains(i) ? cache_->score(i) : computed_score(i, forecast_of(i));
}

double candidates::slowness(replica_index i) const {
  return cache_->contains(i) ? cache_->forecast_of(i).speed.slowness : forecast_of(i).speed.slowness;
}

double candidates::soft_load_bound() const {
  return settings().hash_balance_factor * (baseline().mean_load + 1);
}

double candidates::hard_load_bound() const {
  const double mean = baseline().mean_load + 1;
  return std::max(soft_load_bound(), mean + 4 * std::sqrt(mean));
}

std::span<const float> candidates::scores() const {
  if (is_full_list_) return cache_->scores();
  scratch_->clear();
  scratch_->reserve(all_replicas().size());  // so that a later, longer list does not allocate
  for (const replica_index i : indices_) scratch_->push_back(score(i));
  return *scratch_;
}

pick_result candidates::pick_lowest(random_source& random) const {
  const auto best = draw_lowest(scores(), static_cast<float>(settings().score_tolerance), random);
  return {indices_[best.index], best.runner_up};
}

std::optional<replica_index> candidates::owner(std::uint64_t key, double bound) const {
  return all_replicas().highest_ranked(key, indices_, [&](replica_index i) { return load(i) + 1 <= bound; });
}

}  // namespace troupe::balancing
