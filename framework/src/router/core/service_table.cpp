#include "router/core/service_table.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/hash.hpp>

namespace troupe::router {

namespace {

error not_known(std::string_view service) {
  return {code::not_found, "No service called " + std::string(service) + " is known here."};
}

}  // namespace

service_table::service_table(const options& settings, std::uint64_t salt, time_point now)
    : settings_(settings), salt_(salt), born_(now) {}

service_ref service_table::intern(std::string_view name) {
  if (const auto found = by_name_.find(name); found != by_name_.end()) return found->second;
  const auto idle = size() >= names_usual ? find_idle() : std::nullopt;
  const service_ref ref = idle.value_or(size());
  auto fresh = std::make_unique<service_state>(std::string(name), settings_, mix(salt_ + ref), born_);
  if (idle) {
    by_name_.erase(states_[ref]->name);
    states_[ref] = std::move(fresh);
  } else {
    states_.push_back(std::move(fresh));
  }
  by_name_.emplace(name, ref);
  return ref;
}

std::optional<service_ref> service_table::find_idle() {
  constexpr int looks = 32;
  for (int i = 0; i < looks; ++i) {
    next_look_ = (next_look_ + 1) % size();
    const auto& state = *states_[next_look_];
    if (state.offered_by == 0 && state.calls == 0 &&
        state.chosen != balancing::policy_source::runtime_override)
      return next_look_;
  }
  return std::nullopt;
}

std::optional<service_ref> service_table::find(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found != by_name_.end() ? std::optional(found->second) : std::nullopt;
}

// --- Steering -----------------------------------------------------------------------------------------

result<void> service_table::set_policy(std::string_view service, balancing::policy_kind kind) {
  return set_policy(service, balancing::make_policy(kind));
}

result<void> service_table::set_policy(std::string_view service, std::unique_ptr<balancing::policy> own) {
  const auto found = find(service);
  if (!found) return not_known(service);
  service_state& state = *states_[*found];
  state.policy = std::move(own);
  state.chosen = balancing::policy_source::runtime_override;
  return {};
}

result<void> service_table::set_options(std::string_view service, const service_options& wanted) {
  const auto found = find(service);
  if (!found) return not_known(service);
  service_state& state = *states_[*found];
  const auto balancing = with_weights(state.balancing, wanted.weights);
  if (!balancing) return balancing.error();
  state.balancing = *balancing;
  state.replicas.settings_changed();
  if (wanted.aperture) state.aperture = *wanted.aperture;
  return wanted.policy ? set_policy(service, *wanted.policy) : result<void>{};
}

result<void> service_table::restore(std::string_view service) {
  const auto found = find(service);
  if (!found) return not_known(service);
  service_state& state = *states_[*found];
  state.balancing = settings_.balancing_options_of(state.name);
  state.replicas.settings_changed();
  state.aperture = settings_.aperture_of(state.name);
  state.policy = balancing::make_policy(settings_.policy_of(state.name));
  state.chosen = settings_.has_own_policy(state.name) ? balancing::policy_source::options
                                                      : balancing::policy_source::built_in_default;
  return {};
}

void service_table::take_declared(service_ref service, std::string_view policy) {
  const auto kind = balancing::parse_policy_kind(policy);
  if (!kind) return;
  service_state& state = *states_[service];
  state.policy = balancing::make_policy(*kind);
  state.chosen = balancing::policy_source::interface;
}

// --- Seeing -------------------------------------------------------------------------------------------

std::unique_ptr<service_state> service_table::foresee(const service_state& real, std::string_view declared,
                                                      time_point now) const {
  using balancing::health_flag;
  auto made = std::make_unique<service_state>(real.name, settings_, salt_, now);
  made->balancing = real.balancing;
  made->chosen = real.chosen;
  auto kind = balancing::parse_policy_kind(real.policy->name());
  if (const auto said = balancing::parse_policy_kind(declared);
      said && real.chosen == balancing::policy_source::built_in_default)
    kind = said, made->chosen = balancing::policy_source::interface;
  made->policy = kind ? balancing::make_policy(*kind) : nullptr;
  if (real.owners || declared == rpc::owner_policy) made->owners.emplace();
  const auto count = real.replicas.size();
  for (balancing::replica_index i = 0; i < count; ++i) {
    made->replicas.set(made->replicas.add(real.replicas.facts(i)), health_flag::unreachable, false);
    for (const auto each :
         {health_flag::draining, health_flag::unresponsive, health_flag::suspected, health_flag::degraded})
      made->replicas.set(i, each, real.replicas.is(i, each));
  }
  for (balancing::replica_index i = 0; i < count; ++i)
    if (real.replicas.is(i, health_flag::absent)) made->replicas.remove(i);
  return made;
}

balancing::explanation service_table::explain(service_ref service, method_id method,
                                              std::optional<std::uint64_t> key, time_point now,
                                              std::string_view declared) const {
  service_state& real = *states_[service];
  const bool is_untried = real.used == service_state::use::not_yet;
  const auto foreseen = is_untried ? foresee(real, declared, now) : nullptr;
  service_state& state = foreseen ? *foreseen : real;
  balancing::policy& policy = state.policy ? *state.policy : *real.policy;
  const std::uint32_t group = balancing::replica_set::group_of(real.methods.find(method));
  balancing::explanation told{state.name, std::string(policy.name()), state.replicas.explain(group, now),
                              state.chosen};
  if (state.owners) {
    told.policy = rpc::owner_policy;
    told.set_by = balancing::policy_source::interface;
    const std::uint64_t first = key.value_or(0), keys = key ? 1 : sharding::shard_count;
    owner_hints hints = *state.owners;  // who looks on changes no choice
    for (std::uint64_t i = 0; i < keys; ++i) {
      const node_id owner = hints.of(first + i, state.replicas);
      for (balancing::candidate& each : told.candidates)
        if (each.node == owner) each.pick_probability += 1 / static_cast<double>(keys);
    }
    return told;
  }
  // Of its own, so that who looks on changes no choice.
  random_source random(static_cast<std::uint64_t>(now.time_since_epoch().count()));
  balancing::pick_args wanted{.group = group, .key = key};
  if (method.interface_id != 0) wanted.subset = real.availability.only_with(method_set::key_of(method));
  const auto turns = policy.clone_for_explain();
  const auto chances = turns ? state.replicas.chances(*turns, wanted, random, now, 1)
                             : state.replicas.chances(policy, wanted, random, now);
  for (balancing::replica_index i = 0; i < chances.size(); ++i)
    for (balancing::candidate& each : told.candidates) {
      if (state.replicas.is(i, balancing::health_flag::absent) || each.node != state.replicas.node_of(i))
        continue;
      each.pick_probability = chances[i];
      each.weight = state.replicas.facts(i).weight;
      if (method.interface_id != 0 && real.availability.passes_over(i, method_set::key_of(method)))
        each.exclusion_reason = "without this method";
    }
  return told;
}

std::vector<method_times> service_table::times_of(service_ref service) const {
  const balancing::replica_set& replicas = states_[service]->replicas;
  const method_table& methods = states_[service]->methods;
  std::vector<method_times> measured;
  for (std::uint32_t group = 0; group < std::min(methods.size(), balancing::replica_set::groups_max); ++group)
    if (const duration median = replicas.median_round_trip(group); median > 0s)
      measured.push_back({methods[group], median, replicas.p99_round_trip(group)});
  return measured;
}

std::vector<service_account> service_table::accounts(time_point now) const {
  std::vector<service_account> all;
  for (const auto& state : states_) {
    if (state->totals.methods().empty()) continue;
    auto& told = all.emplace_back();
    told.service = state->name;
    told.methods = state->totals.methods();
    told.calls = state->calls;
    told.retry_budget = state->budget.balance(now);
    const auto& replicas = state->replicas;
    told.ejections = replicas.ejections();
    for (balancing::replica_index i = 0; i < replicas.size(); ++i)
      if (!replicas.is(i, balancing::health_flag::absent))
        told.replicas.push_back({replicas.facts(i).name, replicas.own_in_flight(i),
                                 state->totals.attempts_at(i, replicas.life_of(i))});
  }
  return all;
}

}  // namespace troupe::router
