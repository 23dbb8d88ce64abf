#include <algorithm>

#include <troupe/balancing/replica_estimates.hpp>

#include "balancing/cost_model.hpp"
#include "balancing/replica_table.hpp"
#include "balancing/stats/service_stats.hpp"

namespace troupe::balancing {

const replica_facts& replica_estimates::facts(replica_index i) const { return everyone_->facts(i); }

const pick_baseline& replica_estimates::now() const { return method_->at(); }

std::uint32_t replica_estimates::own_in_flight(replica_index i) const { return known_->of(i).own; }

double replica_estimates::load(replica_index i) const { return expected_load(known_->of(i), now()); }

double replica_estimates::capacity(replica_index i) const {
  return expected_capacity(known_->of(i), now().seconds, *settings_);
}

double replica_estimates::fullness(replica_index i) const { return (load(i) + 1) / capacity(i); }

double replica_estimates::latency(replica_index i) const {
  return expected_latency(known_->of(i), method_->awaited(i), now());
}

double replica_estimates::cost(replica_index i) const {
  if (!known_->of(i).tried) return now().cost_upper;
  const double expected =
      expected_cost(known_->of(i), method_->awaited(i), method_->counts(i), now(), *settings_);
  return is_unseen(i) ? std::max(expected, now().cost_upper) : expected;
}

cost_scale replica_estimates::costs() const {
  return {now().cost_median, now().path_least, to_seconds(settings_->cost_floor)};
}

double replica_estimates::slowness(replica_index i) const {
  return expected_service(known_->of(i), now(), now().seconds) / now().service;
}

double replica_estimates::success(replica_index i) const {
  return method_->counts(i).success(now(), *settings_);
}

double replica_estimates::depth(replica_index i) const { return expected_depth(known_->of(i), now()); }

bool replica_estimates::is_unseen(replica_index i) const { return known_->of(i).is_unseen(); }

bool replica_estimates::is_unproven(replica_index i) const {
  return is_unseen(i) && known_->of(i).own_at_work() >= 1;
}

bool replica_estimates::is_doubtful(replica_index i) const {
  return everyone_->is(i, health_flag::suspected) || is_unproven(i);
}

bool replica_estimates::wants_trial(replica_index i) const {
  return !everyone_->is(i, health_flag::suspected) &&
         (method_->ejection().wants_trial(i) || !known_->of(i).tried);
}

bool replica_estimates::is_barred(replica_index i) const {
  return everyone_->is(i, health_flag::silent) || method_->ejection().bars(i);
}

term_values replica_estimates::terms(replica_index i) const { return terms_of(inputs(i)); }

score_inputs replica_estimates::inputs(replica_index i) const {
  return {.barred = is_barred(i),
          .cost = cost(i),
          .costs = costs(),
          .load = load(i),
          .capacity = capacity(i),
          .distance = everyone_->distance_to(i),
          .suspected = everyone_->is(i, health_flag::suspected),
          .degraded = everyone_->is(i, health_flag::degraded)};
}

float replica_estimates::computed_score(replica_index i) const {
  return wants_trial(i) ? -1 : static_cast<float>(sum_of(settings_->weight, terms(i)));
}

}  // namespace troupe::balancing
