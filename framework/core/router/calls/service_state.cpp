#include "router/calls/service_state.hpp"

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

}  // namespace troupe::router
