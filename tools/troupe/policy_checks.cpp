#include "policy_checks.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "balancing/policy_kind.hpp"
#include "fan_out.hpp"
#include "output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

struct policy_problem {
  std::string key;  // as in `policy_table::locations`
  std::string message;
  bool is_error = true;

  friend bool operator==(const policy_problem&, const policy_problem&) = default;
};
using policy_problems = std::vector<policy_problem>;

/// Without an `interface`, checks only the keys that do not depend on it.
void check_keys(const reflection::interface_view* interface, rpc::traffic_policy policy,
                policy_problems& problems) {
  std::vector<method_descriptor> methods;
  if (interface != nullptr)
    for (const auto& method : interface->methods())
      methods.push_back({.name = method.info.name, .traits = method.info.traits});
  else
    policy.methods.clear();
  const std::string declared(interface != nullptr ? interface->policy() : "");
  // Most callers keep the IDL's policy, so the operator should hear if that one ignores the weights.
  if (const auto kind = balancing::parse_policy_kind(declared); kind && !policy.policy) policy.policy = *kind;
  for (const auto& [key, message] : find_ineffective_keys(policy, {.methods = methods, .policy = declared}))
    problems.push_back(
        {key, message, declared == rpc::owner_policy || (key != "weights" && key != "metrics")});
}

void check_against_replicas(const std::string& service, const std::vector<membership::member>& replicas,
                            const rpc::traffic_shares& shares, policy_problems& problems) {
  std::vector<std::string> names, labels;
  bool has_replica_in_rotation = false, has_replica_out_of_rotation = false;
  for (const auto& replica : replicas) {
    names.push_back(replica.name);
    const auto& label = replica.registration.version_label;
    if (!label.empty() && std::ranges::count(labels, label) == 0) labels.push_back(label);
    if (replica.mode == membership::mode::draining) continue;
    const auto weight = shares.replica_weights.find(replica.name);
    const bool is_out = weight != shares.replica_weights.end() && weight->second == 0;
    const auto canary = shares.canaries.find(label);
    if (is_out)
      has_replica_out_of_rotation = true;
    else if (canary == shares.canaries.end() || canary->second > 0)
      has_replica_in_rotation = true;
  }
  if (has_replica_out_of_rotation && !has_replica_in_rotation)
    problems.push_back(
        {"replicas",
         "the policy takes every replica of " + service +
             " out of rotation; give one of them a weight above 0, or a canary a percentage above 0"});
  for (const auto& [name, weight] : shares.replica_weights)
    if (std::ranges::count(names, name) == 0)
      problems.push_back(
          {"replicas." + name,
           "no running replica of " + service + " is named " + name + format_alternatives(name, names),
           false});
  for (const auto& [label, percent] : shares.canaries)
    if (std::ranges::count(labels, label) == 0)
      problems.push_back({"canary." + label,
                          "no replica of " + service + " has version " + label +
                              " yet, so its percentage applies once one starts" +
                              format_alternatives(label, labels),
                          false});
}

/// Returns the load metrics of `service` that any member has recently received. Only callers get load
/// reports.
std::vector<std::string> fetch_reported_metrics(const connection& cluster, const std::string& service) {
  const auto replies = fan_out(cluster.live_members(), [&](const membership::member& member) {
    return cluster.admin()
        .explain(service, admin::ANY_METHOD, false, 0)
        .to_node(member.id.node)
        .timeout(admin_call_timeout);
  });
  std::set<std::string> names;
  for (const auto& reply : replies) {
    if (!reply) continue;
    for (const auto candidate : reply->getExplanation().getCandidates())
      for (const auto term : candidate.getTerms())
        if (term.getIsReported()) names.insert(wire::text_of(term.getName()));
  }
  return {names.begin(), names.end()};
}

void warn_about_unreported_metrics(const connection& cluster, const policy_table& proposed) {
  const auto reported = fetch_reported_metrics(cluster, proposed.service);
  for (const auto& metric : proposed.policy.metrics)
    if (std::ranges::count(reported, metric.name) == 0)
      print_warning(proposed.location_of("metrics." + metric.name) +
                    "no member has recently received the load metric '" + metric.name + "' from " +
                    proposed.service + "; check its spelling, unless no member is calling the service" +
                    format_alternatives(metric.name, reported));
}

}  // namespace

void check_policy(const connection& cluster, const policy_table& proposed,
                  const rpc::traffic_policy& current) {
  if (proposed.text.empty()) return;
  std::vector<membership::member> replicas;
  const reflection::interface_view* interface = nullptr;
  try {
    replicas = cluster.members_serving(proposed.service);
    interface = &cluster.describe(proposed.service);
  } catch (const command_error& failure) {
    print_warning(proposed.location_of("") +
                  "the policy is not checked against the schema: " + failure.what());
  }
  const auto problems_of = [&](const rpc::traffic_policy& policy) {
    policy_problems problems;
    check_keys(interface, policy, problems);
    if (!replicas.empty()) check_against_replicas(proposed.service, replicas, policy.shares, problems);
    return problems;
  };
  const auto known_problems = problems_of(current);
  for (const auto& problem : problems_of(proposed.policy)) {
    const auto message = proposed.location_of(problem.key) + problem.message;
    if (problem.is_error && std::ranges::count(known_problems, problem) == 0)
      throw command_error(exit_failed, message);
    print_warning(message);
  }
  if (!replicas.empty() && !proposed.policy.metrics.empty()) warn_about_unreported_metrics(cluster, proposed);
}

}  // namespace troupe::command
