#include "router/calls/service_state.hpp"

#include <algorithm>
#include <utility>

#include "router/calls/service_options.hpp"

namespace troupe::router {

service_state::service_state(std::string service_name, const options& settings, std::uint64_t salt,
                             time_point now, const retry::budget_factory& make_budget)
    : name(std::move(service_name)),
      own{settings.balancing_options_of(name), settings.retry_options_of(name),
          balancing::make_policy(settings.policy_of(name)),
          settings.overrides_of(name).policy ? balancing::policy_source::options
                                             : balancing::policy_source::built_in_default},
      balancing(own.balancing),
      replicas(balancing, salt, now),
      split(replicas, salt),
      policy(own.policy.get()),
      aperture(settings.aperture_of(name)),
      policy_source(own.policy_source),
      retry_options(own.retry),
      budget(make_budget(name, retry_options.retry_budget(), now)),
      hedges(retry_options.hedge_budget(), now),
      throttles(throttle_count, {retry::throttle(now)}) {}

void service_state::apply_settings(const retry::budget_factory& make_budget, time_point now) {
  const auto overrides = traffic_policy ? *traffic_policy : rpc::traffic_policy();

  if (!overrides.policy)
    policy_of_cluster = nullptr;
  else if (!policy_of_cluster || policy_of_cluster->name() != to_string(*overrides.policy))
    policy_of_cluster = balancing::make_policy(*overrides.policy);
  policy = policy_of_cluster ? policy_of_cluster.get() : own.policy.get();
  policy_source = policy_of_cluster ? balancing::policy_source::traffic_policy : own.policy_source;

  balancing = own.balancing;
  set_weights(balancing.weight, overrides.weights);
  balancing.metrics = overrides.metrics;
  split.set_shares(overrides.shares);
  replicas.on_options_changed();

  const auto previous = std::exchange(retry_options, own.retry);
  retry_options.budget_ratio = overrides.retry_budget_ratio.value_or(own.retry.budget_ratio);
  if (retry_options.retry_budget() != previous.retry_budget())
    budget = make_budget(name, retry_options.retry_budget(), now);
}

void service_metrics::record_call(const call_state& call, code status, time_point now) {
  auto& method = calls_.totals_for(call.method_index, call.spec.method_name);
  method.record_status(status);
  method.record_duration(now - call.started);
  retried_calls_ += call.was_retried() ? 1 : 0;
  for (std::size_t i = 0; i < call.records.size(); ++i) {
    const auto& picked = call.states[i].picked;
    if (picked.replica >= replicas_.size()) replicas_.resize(picked.replica + 1);
    auto& replica = replicas_[picked.replica];
    if (picked.generation < replica.generation)
      continue;  // the replica has been removed and its index reused
    if (picked.generation > replica.generation) replica = {picked.generation, {}};
    const auto& attempt = call.records[i];
    ++replica.totals.attempts[static_cast<std::size_t>(attempt.outcome)];
    const auto time_at_replica = call.states[i].time_at_replica.total();
    if (time_at_replica <= duration::zero()) continue;
    ++replica.totals.timed_responses;
    replica.totals.network_time +=
        std::max(attempt.ended - attempt.started - time_at_replica, duration::zero());
  }
}

replica_totals service_metrics::totals_of(balancing::replica_index replica, std::uint32_t generation) const {
  if (replica >= replicas_.size() || replicas_[replica].generation != generation) return {};
  return replicas_[replica].totals;
}

}  // namespace troupe::router
