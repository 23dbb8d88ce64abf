#include "router/calls/service_table.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include <troupe/ids.hpp>

#include "router/calls/service_options.hpp"

namespace troupe::router {

namespace {

// Returns each replica's probability of getting the next call, over all the version groups that the call may
// be assigned to.
std::vector<double> estimate_picks(balancing::replica_set& replicas, balancing::policy& policy,
                                   const traffic_split& split, balancing::pick_args args, time_point now) {
  // Use a separate random source, so that explaining a service does not affect real picks.
  random_source random(static_cast<std::uint64_t>(now.time_since_epoch().count()));
  std::vector<double> probabilities(replicas.size());
  for (std::uint32_t group = 0; group < split.group_count(); ++group) {
    double share = split.share_of(group);
    if (split.is_active()) {
      if (args.key) share = split.group_for_key(*args.key) == group ? 1 : 0;
      args.version_group = group;
      args.version_fits = split.fits_for(group);
    }
    const auto policy_copy = policy.clone_for_explain();
    const auto in_group = policy_copy ? replicas.pick_probabilities(*policy_copy, args, random, now, 1)
                                      : replicas.pick_probabilities(policy, args, random, now);
    for (std::size_t i = 0; i < in_group.size(); ++i) probabilities[i] += share * in_group[i];
  }
  if (split.has_reduced_weights()) {
    for (balancing::replica_index i = 0; i < probabilities.size(); ++i)
      probabilities[i] *= split.weight_of(i);
    if (const double total = std::accumulate(probabilities.begin(), probabilities.end(), 0.); total > 0)
      for (double& probability : probabilities) probability /= total;
  }
  return probabilities;
}

}  // namespace

service_table::service_table(const options& settings, std::uint64_t salt, time_point now,
                             retry::budget_factory make_budget)
    : settings_(settings), salt_(salt), created_at_(now), make_budget_(std::move(make_budget)) {}

service_ref service_table::intern(std::string_view name) {
  if (last_found_ < size() && states_[last_found_]->name == name) return last_found_;
  if (const auto found = by_name_.find(name); found != by_name_.end()) return last_found_ = found->second;
  const auto idle = size() >= reuse_threshold ? find_idle() : std::nullopt;
  const service_ref ref = idle.value_or(size());
  auto state = std::make_unique<service_state>(std::string(name), settings_, mix(salt_ + ref), created_at_,
                                               make_budget_);
  update_traffic_policy(*state);
  if (idle) {
    by_name_.erase(states_[ref]->name);
    states_[ref] = std::move(state);
  } else {
    states_.push_back(std::move(state));
  }
  by_name_.emplace(name, ref);
  return ref;
}

bool service_table::has_attempts_on(const node_state& node) const {
  return std::ranges::any_of(node.replicas, [this](const node_state::replica& replica) {
    return states_[replica.service]->replicas.local_in_flight(replica.index) > 0;
  });
}

std::optional<service_ref> service_table::find_idle() {
  constexpr int max_scan_steps = 32;
  for (int i = 0; i < max_scan_steps; ++i) {
    idle_scan_cursor_ = (idle_scan_cursor_ + 1) % size();
    const auto& state = *states_[idle_scan_cursor_];
    if (state.replica_count == 0 && state.calls_in_flight == 0 && state.open_streams == 0 &&
        !state.own.is_set_in_code)
      return idle_scan_cursor_;
  }
  return std::nullopt;
}

std::optional<service_ref> service_table::find(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found != by_name_.end() ? std::optional(found->second) : std::nullopt;
}

void service_table::update_health(const node_state& node) {
  using balancing::health_flag;
  for (const node_state::replica& replica : node.replicas) {
    balancing::replica_set& replicas = states_[replica.service]->replicas;
    replicas.set_flag(replica.index, health_flag::unreachable, !node.accepts_calls());
    replicas.set_flag(replica.index, health_flag::draining,
                      node.status == node_status::draining || !replica.is_ready);
    replicas.set_flag(replica.index, health_flag::unresponsive, node.unresponsive);
    replicas.set_flag(replica.index, health_flag::silent, node.contact.is_silent);
    replicas.set_flag(replica.index, health_flag::suspected, node.suspected);
    replicas.set_flag(replica.index, health_flag::outside_aperture, !replica.is_in_subset);
    // The router need not ask its own node for its load, because each of that node's responses carries a
    // fresh load report.
    replicas.set_flag(replica.index, health_flag::no_load_probes, node.is_local);
    states_[replica.service]->split.set_congested(replica.index,
                                                  node.congested && node.serves(replica.service));
  }
}

// --- Runtime configuration --------------------------------------------------------------------------

void service_table::set_traffic_policies(std::shared_ptr<const rpc::traffic_policies> policies) {
  policies_ = std::move(policies);
  for (const auto& state : states_) update_traffic_policy(*state);
}

void service_table::update_traffic_policy(service_state& state) {
  const auto found = policies_->find(state.name);
  const auto policy = found != policies_->end() ? found->second : nullptr;
  if (std::exchange(state.traffic_policy, policy) != policy) state.apply_settings(make_budget_, created_at_);
}

result<void> service_table::set_policy(std::string_view service, std::unique_ptr<balancing::policy> policy,
                                       const std::vector<weight_setting>& weights) {
  service_state& state = (*this)[intern(service)];
  const auto weighted = with_overrides(state.own.balancing, {.weights = weights});
  if (!weighted) return weighted.error();
  state.own.balancing = *weighted;
  state.own.policy = std::move(policy);
  state.own.policy_source = balancing::policy_source::options;
  state.own.is_set_in_code = true;
  state.apply_settings(make_budget_, created_at_);
  return {};
}

void service_table::apply_declared_policy(service_ref service, std::string_view policy) {
  const auto kind = balancing::parse_policy_kind(policy);
  if (!kind) return;
  service_state& state = *states_[service];
  state.own.policy = balancing::make_policy(*kind);
  state.own.policy_source = balancing::policy_source::interface;
  state.apply_settings(make_budget_, created_at_);
}

// --- Introspection ----------------------------------------------------------------------------------

std::unique_ptr<service_state> service_table::preview_state(const service_state& actual,
                                                            std::string_view declared, time_point now) const {
  using balancing::health_flag;
  auto preview = std::make_unique<service_state>(actual.name, settings_, salt_, now);
  preview->balancing = actual.balancing;
  preview->policy_source = actual.policy_source;
  auto kind = balancing::parse_policy_kind(actual.policy->name());
  if (const auto declared_kind = balancing::parse_policy_kind(declared);
      declared_kind && actual.policy_source == balancing::policy_source::built_in_default)
    kind = declared_kind, preview->policy_source = balancing::policy_source::interface;
  if (kind) preview->own.policy = balancing::make_policy(*kind);
  preview->policy = kind ? preview->own.policy.get() : actual.policy;
  if (actual.owners || declared == rpc::owner_policy) preview->owners.emplace();
  const auto count = actual.replicas.size();
  for (balancing::replica_index i = 0; i < count; ++i) {
    preview->replicas.set_flag(preview->replicas.add(actual.replicas.info(i)), health_flag::unreachable,
                               false);
    for (const auto flag :
         {health_flag::draining, health_flag::unresponsive, health_flag::silent, health_flag::suspected})
      preview->replicas.set_flag(i, flag, actual.replicas.has_flag(i, flag));
  }
  for (balancing::replica_index i = 0; i < count; ++i)
    if (actual.replicas.has_flag(i, health_flag::absent)) preview->replicas.remove(i);
  return preview;
}

balancing::explanation service_table::explain(service_ref service, method_id method,
                                              std::optional<std::uint64_t> key, time_point now,
                                              std::string_view declared) const {
  service_state& actual = *states_[service];
  const auto preview = !actual.is_in_use ? preview_state(actual, declared, now) : nullptr;
  service_state& state = preview ? *preview : actual;
  balancing::policy& policy = *state.policy;
  const std::uint32_t group = balancing::replica_set::group_of(actual.methods.find(method));
  balancing::explanation report{state.name, std::string(policy.name()), state.replicas.explain(group, now),
                                state.policy_source};
  if (actual.traffic_policy) report.policy_version = actual.traffic_policy->version;
  if (state.owners) {
    report.policy = rpc::owner_policy;
    report.set_by = balancing::policy_source::interface;
    const std::uint64_t first_key = key.value_or(0), key_count = key ? 1 : sharding::shard_count;
    // Work on a copy, because lookups update the cache of actor owners and would affect the routing of real
    // calls.
    owner_hints hints = *state.owners;
    for (std::uint64_t i = 0; i < key_count; ++i) {
      const node_id owner = hints.owner_of(first_key + i, state.replicas);
      for (balancing::candidate& candidate : report.candidates)
        if (candidate.node == owner) candidate.pick_probability += 1 / static_cast<double>(key_count);
    }
    return report;
  }
  report.canaries = actual.split.canaries();
  balancing::pick_args args{.group = group, .key = key};
  if (method.interface_id != 0) args.subset = actual.availability.replicas_with({method_set::key_of(method)});
  const auto probabilities = estimate_picks(state.replicas, policy, actual.split, args, now);
  for (balancing::replica_index i = 0; i < probabilities.size(); ++i)
    for (balancing::candidate& candidate : report.candidates) {
      if (state.replicas.has_flag(i, balancing::health_flag::absent) ||
          candidate.node != state.replicas.node_of(i))
        continue;
      candidate.pick_probability = probabilities[i];
      candidate.weight = state.replicas.info(i).weight;
      candidate.version = state.replicas.info(i).version;
      if (candidate.exclusion_reason.empty() && probabilities[i] == 0 &&
          actual.split.share_of(actual.split.group_of(i)) == 0)
        candidate.exclusion_reason = actual.split.weight_of(i) == 0
                                         ? "out of rotation: the traffic policy gives it the weight 0"
                                         : "on standby: its version gets 0% of the calls";
      if (method.interface_id != 0 && actual.availability.should_skip(i, {method_set::key_of(method)}))
        candidate.exclusion_reason = "without this method";
    }
  return report;
}

std::vector<method_latency> service_table::method_latencies(service_ref service) const {
  const balancing::replica_set& replicas = states_[service]->replicas;
  const method_table& methods = states_[service]->methods;
  std::vector<method_latency> measured;
  for (std::uint32_t group = 0; group < std::min(methods.size(), balancing::replica_set::max_groups); ++group)
    if (const duration median = replicas.round_trip(group).median; median > 0s)
      measured.push_back({methods[group], median, replicas.round_trip(group).p99});
  return measured;
}

std::vector<service_snapshot> service_table::snapshot_metrics(time_point now) const {
  std::vector<service_snapshot> snapshots;
  for (const auto& state : states_) {
    if (state->metrics.methods().empty()) continue;
    auto& snapshot = snapshots.emplace_back();
    snapshot.service = state->name;
    snapshot.methods = state->metrics.methods();
    snapshot.retried_calls = state->metrics.retried_calls();
    snapshot.throttled_calls = state->metrics.throttled_calls();
    snapshot.calls_in_flight = state->calls_in_flight;
    snapshot.retry_budget = state->budget->balance(now);
    const auto& replicas = state->replicas;
    snapshot.ejections = replicas.ejection_count();
    for (balancing::replica_index i = 0; i < replicas.size(); ++i)
      if (!replicas.has_flag(i, balancing::health_flag::absent))
        snapshot.replicas.push_back({replicas.info(i).name, replicas.local_in_flight(i),
                                     state->metrics.totals_of(i, replicas.generation_of(i)),
                                     std::string(replicas.ejection_reason(i, now))});
  }
  return snapshots;
}

}  // namespace troupe::router
