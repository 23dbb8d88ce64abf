#include "effective_settings.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include <spdlog/fmt/fmt.h>

#include "balancing/options.hpp"
#include "balancing/policy_kind.hpp"
#include "base/rpc/annotation_table.hpp"
#include "output.hpp"
#include "policy_client.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

/// Returns true if `method`, or the interface that declares it, has the annotation with the id `annotation`.
bool is_annotated(const reflection::interface_view& interface, const reflection::method_view& method,
                  std::uint64_t annotation) {
  const auto superclass = interface.schema().findSuperclass(method.info.interface_id);
  const auto proto = superclass.orDefault(interface.schema()).getProto();
  for (const auto list :
       {proto.getAnnotations(), proto.getInterface().getMethods()[method.info.ordinal].getAnnotations()})
    for (const auto entry : list)
      if (entry.getId() == annotation) return true;
  return false;
}

}  // namespace

effective_settings::effective_settings(const connection& cluster, const reflection::interface_view& interface,
                                       const std::string& node_name)
    : interface_(interface) {
  const auto& service = interface.service();
  const auto [source, policy] = read_policy_in_effect(
      cluster, node_name.empty() ? cluster.members_serving(service) : cluster.live_members(node_name),
      service);
  node_name_ = source.name;
  policy_ = policy;
  const auto id = source.id.node;
  options_ = response_or_throw(cluster.admin().serviceOptions(service).to_node(id).result().wait());
  explanation_ = response_or_throw(cluster.admin()
                                       .explain(service, admin::ANY_METHOD, false, 0, 0, interface.policy())
                                       .to_node(id)
                                       .result()
                                       .wait());
}

std::string effective_settings::policy_source() const {
  return policy_.version == 0 ? "policy file" : "policy v" + std::to_string(policy_.version);
}

effective_setting effective_settings::resolve_number(std::string key, std::optional<double> in_policy,
                                                     double in_options, double by_default) const {
  const std::string node_source = in_options == by_default ? "default" : "options";
  return {std::move(key), fmt::format("{}", in_policy.value_or(in_options)),
          in_policy ? policy_source() : node_source};
}

void effective_settings::append_balancing(std::vector<effective_setting>& settings) const {
  const auto explanation = (*explanation_)->getExplanation();
  const auto name = wire::text_of(explanation.getPolicy());
  auto source = wire::text_of(explanation.getSetBy());
  if (source == "interface") source = "IDL";
  if (source == "policy") source = policy_source();
  if (source == "default" && name != to_string(routing_options().policy)) source = "options";
  settings.push_back({"policy", name, source});
  if (name == rpc::owner_policy || explanation.getCandidates().size() == 0) return;

  const balancing::weights defaults;
  for (const auto term : explanation.getCandidates()[0].getTerms()) {
    const auto term_name = wire::text_of(term.getName());
    const auto* const built_in = balancing::weight_list().find("balancing.weight." + term_name);
    if (built_in == nullptr) continue;
    const bool is_in_policy = std::ranges::count(policy_.weights, term_name, &weight_setting::term) > 0;
    settings.push_back(resolve_number("weights." + term_name,
                                      is_in_policy ? std::optional(term.getWeight()) : std::nullopt,
                                      term.getWeight(), std::get<double>(built_in->read(&defaults))));
  }
}

std::vector<effective_setting> effective_settings::of_service() const {
  std::vector<effective_setting> settings;
  append_balancing(settings);
  const auto append = [&](const std::string& key, double value) {
    settings.push_back(resolve_number(key, value, 0, 0));
  };
  for (const auto& metric : policy_.metrics) {
    append("metrics." + metric.name + ".weight", metric.weight);
    append("metrics." + metric.name + ".max", metric.max);
  }
  for (const auto& [label, percent] : policy_.shares.canaries) append("canary." + label, percent);
  for (const auto& [node, weight] : policy_.shares.replica_weights) append("replicas." + node, weight);
  const auto options = (*options_)->getOptions();
  settings.push_back(resolve_number("retry_budget_ratio", policy_.retry_budget_ratio,
                                    options.getRetryBudgetRatio(), retry_options().budget_ratio));
  if (!policy_.rate_limit && !options.getIsHosted()) return settings;
  settings.push_back(resolve_number("rate_limit", policy_.rate_limit, options.getRateLimit(), 0));
  // A policy's limit also replaces the burst in the options. A burst of 0 means the limit, rounded up.
  const double default_burst = std::ceil(policy_.rate_limit.value_or(options.getRateLimit()));
  const auto configured =
      policy_.rate_limit ? policy_.rate_limit_burst.value_or(0) : options.getRateLimitBurst();
  const double burst = configured > 0 ? configured : default_burst;
  settings.push_back(resolve_number(
      "rate_limit_burst", policy_.rate_limit ? std::optional(burst) : std::nullopt, burst, default_burst));
  return settings;
}

std::vector<effective_setting> effective_settings::of_method(const reflection::method_view& method) const {
  const auto overrides = policy_.for_method(method.info.name);
  const auto& declared = method.info.traits;
  auto traits = declared;
  overrides.apply_to(traits);
  const auto resolve_trait = [&](const std::string& key, bool is_in_policy) -> effective_setting {
    const auto& trait = *std::ranges::find(rpc::declared_traits(), key, &rpc::declared_trait::member);
    if (is_in_policy) return {key, trait.format(traits), policy_source()};
    return {key, trait.format(traits),
            is_annotated(interface_, method, trait.annotation) ? "IDL" : "default"};
  };
  const auto codes = code_names_of(overrides.retry_on.value_or(rpc::default_retry_codes));
  effective_setting retry_on{"retry_on", codes.empty() ? "none" : join_strings(codes, ","),
                             overrides.retry_on ? policy_source() : "default"};
  auto hedge = resolve_trait("hedge", overrides.hedge == traits.hedge || traits.hedge != declared.hedge);
  auto hedge_on_stall = resolve_trait("hedge_on_stall", overrides.hedge_on_stall.has_value());
  const bool is_repeatable =
      declared.idempotency != rpc::idempotency::none && interface_.policy() != rpc::owner_policy;
  if (!is_repeatable) retry_on = {retry_on.key, "-", ""};
  if (!is_repeatable || declared.is_long_poll)
    for (auto* const setting : {&hedge, &hedge_on_stall}) *setting = {setting->key, "-", ""};
  return {resolve_trait("timeout", overrides.timeout.has_value()),
          resolve_number("max_attempts", overrides.max_attempts, (*options_)->getOptions().getMaxAttempts(),
                         retry_options().max_attempts),
          retry_on, hedge, hedge_on_stall};
}

}  // namespace troupe::command
