#include <algorithm>

#include <troupe/balancing/replica_estimates.hpp>

#include "balancing/cost_model.hpp"
#include "balancing/replica_table.hpp"
#include "balancing/stats/service_stats.hpp"

namespace troupe::balancing {

const replica_info& replica_estimates::info(replica_index i) const { return everyone_->facts(i); }

const pick_baseline& replica_estimates::baseline() const { return method_->at(); }

std::uint32_t replica_estimates::local_in_flight(replica_index i) const { return known_->of(i).own; }

double replica_estimates::load(replica_index i) const { return expected_load(known_->of(i), baseline()); }

double replica_estimates::capacity(replica_index i) const {
  return expected_capacity(known_->of(i), baseline().seconds, *settings_);
}

double replica_estimates::utilization(replica_index i) const { return (load(i) + 1) / capacity(i); }

double replica_estimates::latency(replica_index i) const {
  return expected_latency(known_->of(i), method_->awaited(i), baseline());
}

double replica_estimates::cost(replica_index i) const {
  if (!known_->of(i).tried) return baseline().cost_upper;
  const double expected =
      expected_cost(known_->of(i), method_->awaited(i), method_->counts(i), baseline(), *settings_);
  return is_unmeasured(i) ? std::max(expected, baseline().cost_upper) : expected;
}

cost_scale replica_estimates::costs() const {
  return {baseline().cost_median, baseline().path_least, to_seconds(settings_->cost_floor)};
}

double replica_estimates::relative_service_time(replica_index i) const {
  return expected_service(known_->of(i), baseline(), baseline().seconds) / baseline().service;
}

double replica_estimates::success_rate(replica_index i) const {
  return method_->counts(i).success(baseline(), *settings_);
}

double replica_estimates::depth(replica_index i) const { return expected_depth(known_->of(i), baseline()); }

bool replica_estimates::is_unmeasured(replica_index i) const { return known_->of(i).is_unseen(); }

bool replica_estimates::is_awaiting_first_response(replica_index i) const {
  return is_unmeasured(i) && known_->of(i).own_at_work() >= 1;
}

bool replica_estimates::is_deprioritized(replica_index i) const {
  return everyone_->is(i, health_flag::suspected) || is_awaiting_first_response(i);
}

bool replica_estimates::needs_trial(replica_index i) const {
  return !everyone_->is(i, health_flag::suspected) &&
         (method_->ejection().wants_trial(i) || !known_->of(i).tried);
}

bool replica_estimates::is_ejected(replica_index i) const {
  return everyone_->is(i, health_flag::unresponsive) || method_->ejection().bars(i);
}

term_values replica_estimates::terms(replica_index i) const { return terms_of(inputs(i)); }

score_inputs replica_estimates::inputs(replica_index i) const {
  return {.ejected = is_ejected(i),
          .cost = cost(i),
          .costs = costs(),
          .load = load(i),
          .capacity = capacity(i),
          .distance = everyone_->distance_to(i),
          .suspected = everyone_->is(i, health_flag::suspected),
          .degraded = everyone_->is(i, health_flag::degraded)};
}

float replica_estimates::computed_score(replica_index i) const {
  return needs_trial(i) ? -1 : static_cast<float>(weighted_sum(settings_->weight, terms(i)));
}

}  // namespace troupe::balancing
