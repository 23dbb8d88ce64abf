// `troupe policy` shows and changes the traffic policies of a cluster. Its short forms edit single keys.
#include <algorithm>
#include <array>
#include <ctime>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>

#include "../command_line.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "../policy_client.hpp"
#include "balancing/policy_kind.hpp"
#include "router/calls/service_options.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

// --- The load-balancing policy -------------------------------------------------------------------------

struct policy_options {
  std::string node;
  std::string service;
  std::string name;
  std::vector<std::string> weights;  // Each is TERM=WEIGHT, such as "load=.8".
  bool reset = false;
};

/// Returns "TERM=WEIGHT" for each term of the load-balancing score whose weight differs from the default.
std::vector<std::string> non_default_weights(admin::Explanation::Reader explanation) {
  std::vector<std::string> weights;
  if (explanation.getCandidates().size() == 0) return weights;
  const balancing::weights defaults;
  for (const auto term : explanation.getCandidates()[0].getTerms()) {
    const std::string name = term.getName().cStr();
    const auto* const built_in = balancing::weight_list().find("balancing.weight." + name);
    if (built_in != nullptr ? std::get<double>(built_in->read(&defaults)) != term.getWeight()
                            : term.getIsMetric() && term.getWeight() > 0)
      weights.push_back(name + "=" + json(term.getWeight()).dump());
  }
  return weights;
}

void show_node_policies(const common_options& common, const policy_options& options) {
  const connection cluster(common);
  const auto declared_policy = cluster.describe(options.service).policy();
  const auto nodes = cluster.live_members(options.node);
  const auto responses = fan_out(nodes, [&](const auto& member) {
    return cluster.admin()
        .explain(options.service, admin::ANY_METHOD, false, 0)
        .to_node(member.id.node)
        .timeout(admin_call_timeout);
  });
  const auto histories = fan_out(nodes, [&](const auto& member) {
    return cluster.admin()
        .trafficPolicies(options.service)
        .to_node(member.id.node)
        .timeout(admin_call_timeout);
  });
  json report = {{"service", options.service}};
  table output({{"NODE"}, {"POLICY"}, {"SOURCE"}, {"VERSION", align::right}, {"CUSTOM WEIGHTS"}});
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const auto& node = nodes[i].name;
    const auto explanation = responses[i] ? responses[i]->getExplanation() : admin::Explanation::Reader();
    const bool is_declared = explanation.getIsDefault() && !declared_policy.empty();
    const std::string name = is_declared ? declared_policy : explanation.getPolicy().cStr();
    const std::string set_by = is_declared ? "interface" : explanation.getSetBy().cStr();
    const auto weights = non_default_weights(explanation);
    report["policies"][node] = name;
    report["setBy"][node] = set_by;
    // An explanation has version 0 both without a policy and with one from a file.
    const auto version = explanation.getPolicyVersion();
    const bool has_policy = version > 0 || (histories[i] && histories[i]->getInEffect().size() > 0 &&
                                            histories[i]->getInEffect()[0].getText().size() > 0);
    const auto version_text = version > 0 ? std::to_string(version) : has_policy ? "file" : "none";
    report["versions"][node] = has_policy ? json(version) : json();
    report["weights"][node] = weights;
    output.add_row({node, name.empty() ? "-" : name, set_by, responses[i] ? version_text : "-",
                    weights.empty() ? "-" : join_strings(weights)});
  }
  if (common.format == format::json)
    print_json(report);
  else
    output.print();
}

service_options parse_policy_overrides(const policy_options& options) {
  auto text = options.service + ":policy=" + options.name;
  for (const auto& weight : options.weights) text += ",weights." + weight;
  const auto line = value_or_throw(router::parse_service_line(text), exit_usage);
  service_options overrides;
  for (const auto& [name, value] : line.settings)
    if (const auto status = overrides.set(name, value); !status)
      throw command_error(exit_usage, "service " + line.service + ": " + status.error().message);
  return overrides;
}

void run_policy(const common_options& common, const policy_options& options) {
  if (options.service.empty())
    throw command_error(exit_usage,
                        "troupe policy requires a service or a command (see troupe policy --help)");
  if (options.reset && !(options.name.empty() && options.weights.empty()))
    throw command_error(exit_usage, "--reset cannot be combined with a policy name or --weight");
  if (options.name.empty() && !options.weights.empty())
    throw command_error(exit_usage, "--weight requires a policy name");
  if (options.name.empty() && !options.reset) return show_node_policies(common, options);
  if (!options.node.empty()) throw command_error(exit_usage, "a policy applies to all nodes; remove --node");
  const auto overrides = options.reset ? service_options{} : parse_policy_overrides(options);
  const connection cluster(common);
  policy_client(cluster).edit(common, options.service, [&](rpc::traffic_policy& policy) {
    policy.policy = overrides.policy;
    if (options.reset) policy.weights.clear();
    for (const auto& weight : overrides.weights) {
      std::erase_if(policy.weights, [&](const auto& previous) { return previous.term == weight.term; });
      policy.weights.push_back(weight);
    }
  });
}

/// Returns the names of the built-in policies, separated by commas.
std::string policy_names() {
  std::vector<std::string> names;
  for (const auto& choice : balancing::policy_names) names.emplace_back(choice.name);
  return join_strings(names);
}

// --- The subcommands -----------------------------------------------------------------------------------

struct policy_arguments {
  std::string service, file, node;
  std::optional<std::uint64_t> version;
  std::uint32_t weight = 0;
  bool allows_unknown_services = false;
};

json revision_json(const policy_revision& revision) {
  return json::object({{"service", revision.service},
                       {"version", revision.version},
                       {"unixMicros", revision.wall_micros},
                       {"author", revision.author},
                       {"text", revision.text}});
}

/// Throws `command_error` if `service` has no policy and is not running, because its name is then probably
/// mistyped.
void require_known_service(const connection& cluster, const policy_client& policies,
                           const std::string& service) {
  if (std::ranges::count(policies.newest(), service, &policy_revision::service) == 0)
    (void)cluster.members_serving(service);
}

/// Throws `command_error` if a table names a service that has no policy, and that no member hosts. Members
/// that have stopped count too, so that a policy can change during an outage.
void require_known_services(const connection& cluster, const policy_client& policies,
                            const std::vector<policy_table>& tables) {
  std::set<std::string> known;
  const auto members = cluster.live_members();
  if (members.empty())
    throw command_error(exit_not_found, "no live members in cluster " + cluster.cluster_name());
  for (const auto& member : members)
    for (const auto& hosted : member.registration.services) known.insert(hosted.name);
  // Unlike a member, this command is not told the services of dead members.
  const auto view = first_success(members, [&](const auto& member) {
    return cluster.admin().members().to_node(member.id.node).timeout(admin_call_timeout);
  });
  if (view)
    for (const auto member : view->getMembers())
      for (const auto service : member.getServices()) known.insert(service.cStr());
  for (const auto& revision : policies.newest())
    if (!revision.text.empty()) known.insert(revision.service);
  for (const auto& proposed : tables) {
    // `troupe policy show` prints an empty table for a policy that has been removed.
    const bool stays_removed = proposed.text.empty() && policies.newest_of(proposed.service).version > 0;
    if (!known.contains(proposed.service) && !stays_removed)
      throw command_error(exit_not_found,
                          proposed.location_of("") + "cluster " + cluster.cluster_name() +
                              " has no service '" + proposed.service +
                              "'; if its first replica starts later, pass --allow-unknown-services" +
                              format_alternatives(proposed.service, {known.begin(), known.end()}));
  }
}

/// Returns the percentages that a command has given to canaries, and that `proposed` lacks. Those canaries
/// would get a full share of the calls. A canary at 0% counts even if it is down, because it may be crashing.
auto find_dropped_canaries(const connection& cluster, const policy_client& policies,
                           const policy_table& proposed) {
  const auto revision = policies.newest_of(proposed.service);
  const auto current = parse_service_policy(proposed.service, revision.text, "", unknown_keys::ignored);
  decltype(rpc::traffic_shares::canaries) dropped;
  if (revision.author == policy_file_author || !current) return dropped;
  const auto members = cluster.live_members();
  for (const auto& canary : current->policy.shares.canaries) {
    const bool is_running = std::ranges::any_of(members, [&](const auto& member) {
      const auto& registration = member.registration;
      return registration.version_label == canary.first &&
             std::ranges::any_of(registration.services,
                                 [&](const auto& hosted) { return hosted.name == proposed.service; });
    });
    if ((is_running || canary.second == 0) && !proposed.policy.shares.canaries.contains(canary.first))
      dropped.insert(canary);
  }
  return dropped;
}

void require_canaries_kept(const connection& cluster, const policy_client& policies,
                           const std::vector<policy_table>& tables) {
  for (const auto& proposed : tables)
    if (const auto dropped = find_dropped_canaries(cluster, policies, proposed); !dropped.empty())
      throw command_error(
          exit_failed, proposed.location_of("") + "this policy has no percentage for the canary '" +
                           dropped.begin()->first +
                           "', which would then get a full share of the calls; apply a file that keeps the "
                           "percentage. If the canary is removed or promoted, first run 'troupe canary " +
                           proposed.service + " --reset'");
}

void show_policy_file(const common_options& common, const policy_arguments& arguments) {
  const connection cluster(common);
  const policy_client policies(cluster);
  if (!arguments.service.empty()) require_known_service(cluster, policies, arguments.service);
  json revisions = json::array();
  std::vector<std::string> tables;
  for (const auto& revision :
       arguments.service.empty() ? policies.newest() : std::vector{policies.newest_of(arguments.service)}) {
    revisions.push_back(revision_json(revision));
    tables.push_back((revision.author == policy_file_author
                          ? "# from a policy file\n"
                          : "# version " + std::to_string(revision.version) + "\n") +
                     format_policy_table(revision.service, revision.text));
  }
  auto text = tables.empty() ? "# No service has a traffic policy.\n" : join_strings(tables, "\n");
  text.pop_back();
  print_outcome(common, text, json::object({{"policies", revisions}}));
}

void diff_policy_file(const common_options& common, const policy_arguments& arguments) {
  const auto tables = value_or_throw(read_traffic_policy_file(arguments.file), exit_usage);
  const connection cluster(common);
  const policy_client policies(cluster);
  if (!arguments.allows_unknown_services) require_known_services(cluster, policies, tables);
  require_canaries_kept(cluster, policies, tables);
  if (policies.diff(common, tables)) throw command_error(exit_failed, "");
}

void apply_policy_file(const common_options& common, const policy_arguments& arguments) {
  const auto tables = value_or_throw(read_traffic_policy_file(arguments.file), exit_usage);
  const connection cluster(common);
  const policy_client policies(cluster);
  if (!arguments.allows_unknown_services) require_known_services(cluster, policies, tables);
  require_canaries_kept(cluster, policies, tables);
  policies.apply(common, tables);
}

void sign_policies(const common_options& common, const policy_arguments&) {
  const connection cluster(common);
  policy_client(cluster).sign_all(common);
}

/// Describes how `revision` differs from its predecessor, or lists its settings if that is unknown.
std::string format_revision_changes(const std::vector<policy_revision>& history,
                                    const policy_revision& revision) {
  if (const auto previous = revision_before(history, revision.version))
    return join_strings(diff_policies(previous->text, revision.text), "; ");
  return "(all settings) " + join_strings(policy_settings_of(revision.text), "; ");
}

std::string format_revision_time(const policy_revision& revision) {
  if (revision.wall_micros == 0) return "-";
  const auto seconds = static_cast<std::time_t>(revision.wall_micros / 1'000'000);
  std::tm utc{};
  ::gmtime_r(&seconds, &utc);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%F %T", &utc)};
}

void show_policy_history(const common_options& common, const policy_arguments& arguments) {
  const connection cluster(common);
  const policy_client policies(cluster);
  require_known_service(cluster, policies, arguments.service);
  const auto history = policies.history(arguments.service);
  const auto lost = find_lost_revisions(history);
  json revisions = json::array();
  table output({{"VERSION", align::right}, {"TIME (UTC)"}, {"AUTHOR"}, {"CHANGES"}});
  for (std::size_t i = 0; i < history.size(); ++i) {
    const auto& revision = history[i];
    const bool has_lost = lost[i];
    revisions.push_back(revision_json(revision));
    revisions.back()["lostConflict"] = has_lost;
    output.add_row({std::to_string(revision.version), format_revision_time(revision), revision.author,
                    (has_lost ? "(lost a conflict) " : "") + format_revision_changes(history, revision)});
  }
  if (common.format == format::json)
    print_json(json::object({{"service", arguments.service}, {"revisions", revisions}}));
  else
    output.print();
}

void roll_back_policy(const common_options& common, const policy_arguments& arguments) {
  const auto& service = arguments.service;
  const connection cluster(common);
  const policy_client policies(cluster);
  require_known_service(cluster, policies, service);
  const auto target =
      revision_before(policies.history(service),
                      arguments.version ? *arguments.version + 1 : policies.newest_of(service).version);
  if (!target || target->version != arguments.version.value_or(target->version))
    throw command_error(exit_not_found,
                        "the history of " + service + " has no " +
                            (arguments.version ? "version " + std::to_string(*arguments.version)
                                               : std::string("earlier version")) +
                            " that can be restored; see troupe policy history " + service);
  const auto source = "version " + std::to_string(target->version) + " of " + service;
  const auto parse = [&](const std::string& text) {
    return value_or_throw(parse_service_policy(service, text, source, unknown_keys::rejected));
  };
  auto restored = parse(target->text);
  if (const auto kept = find_dropped_canaries(cluster, policies, restored); !kept.empty()) {
    restored.policy.shares.canaries.insert(kept.begin(), kept.end());
    restored = parse(format_traffic_policy(service, restored.policy));
    const auto explanation =
        "a rollback keeps the percentage of the canary '" + kept.begin()->first +
        "', which would otherwise get a full share of the calls; to take its calls away, "
        "run 'troupe canary " +
        service + " " + kept.begin()->first + " 0'";
    if (restored.text == policies.newest_of(service).text)
      throw command_error(exit_failed, "nothing to roll back: " + explanation);
    print_warning(explanation);
  }
  policies.apply(common, {restored});
}

void set_replica_weight(const common_options& common, const policy_arguments& arguments) {
  const connection cluster(common);
  policy_client(cluster).edit(common, arguments.service, [&](rpc::traffic_policy& policy) {
    auto& weights = policy.shares.replica_weights;
    std::vector<std::string> replicas;
    for (const auto& replica : cluster.members_serving(arguments.service)) replicas.push_back(replica.name);
    if (weights.erase(arguments.node) == 0 && std::ranges::count(replicas, arguments.node) == 0)
      throw command_error(exit_not_found, arguments.service + " has no replica on '" + arguments.node + "'" +
                                              format_alternatives(arguments.node, replicas));
    if (arguments.weight != rpc::traffic_shares::default_weight) weights[arguments.node] = arguments.weight;
  });
}

void add_policy_subcommands(command_line cli) {
  const auto arguments = std::make_shared<policy_arguments>();
  const auto add = [&](const char* name, const char* description, const char* examples, auto* run) {
    return cli.add_command(name, description, examples,
                           [&common = cli.common, arguments, run] { run(common, *arguments); });
  };
  auto* show = add("show", "Print the traffic policies as a file for 'apply' or --traffic-policy",
                   "  troupe policy show >policy.toml\n  troupe policy show shop.Cart\n", show_policy_file);
  show->add_option("SERVICE", arguments->service, "service name (default: all services)");
  auto* diff = add("diff", "Show what 'apply' would change; exit with 1 if anything differs",
                   "  troupe policy diff policy.toml\n", diff_policy_file);
  auto* apply = add("apply", "Replace the traffic policies of the services in a file",
                    "  troupe policy apply policy.toml\n\n"
                    "Services that the file does not list keep their policies. An empty table removes one.\n",
                    apply_policy_file);
  for (auto* command : {diff, apply}) {
    command->add_option("FILE", arguments->file, "policy file")->required();
    command->add_flag("--allow-unknown-services", arguments->allows_unknown_services,
                      "accept services whose first replica has not started yet");
  }
  add("sign",
      "Apply all current policies again with this operator's certificate, as after a change of the CA",
      "  troupe policy sign\n", sign_policies);
  auto* history = add("history", "List the last 10 versions of a service's traffic policy",
                      "  troupe policy history shop.Cart\n", show_policy_history);
  auto* rollback = add("rollback", "Apply an earlier version of a service's traffic policy as a new version",
                       "  # Undo the last change. A second rollback undoes the first.\n"
                       "  troupe policy rollback shop.Cart\n\n"
                       "  troupe policy rollback shop.Cart --to 3\n",
                       roll_back_policy);
  auto* replica = add("replica", "Set the weight of a replica, or take it out of rotation",
                      "  # Take cart-3 out of rotation, and put it back\n"
                      "  troupe policy replica shop.Cart cart-3 0\n"
                      "  troupe policy replica shop.Cart cart-3 100\n",
                      set_replica_weight);
  for (auto* command : {history, rollback, replica})
    command->add_option("SERVICE", arguments->service, "service name (see troupe services)")->required();
  rollback
      ->add_option_function<std::uint64_t>(
          "--to", [arguments](std::uint64_t version) { arguments->version = version; },
          "version to restore (default: the one before the current version)")
      ->type_name("VERSION");
  replica->add_option("NODE", arguments->node, "node of the replica")->required();
  replica
      ->add_option("WEIGHT", arguments->weight,
                   "percentage of its usual calls: 100 is normal, and 0 is out of rotation")
      ->required()
      ->check(CLI::Range(0u, rpc::traffic_shares::max_weight));
}

}  // namespace

void add_policy_command(command_line& cli) {
  const auto options = std::make_shared<policy_options>();
  auto* command =
      cli.app.add_subcommand("policy", "Show, change or roll back the traffic policies of services");
  command->footer(
      "Examples:\n"
      "  # Edit timeouts, retries, weights and rate limits as a file\n"
      "  troupe policy show >policy.toml\n"
      "  troupe policy apply policy.toml\n\n"
      "  # Show the load-balancing policy and the version that each node uses\n"
      "  troupe policy shop.Cart\n\n"
      "  # Change or remove only the keys 'policy' and 'weights'\n"
      "  troupe policy shop.Cart round_robin\n"
      "  troupe policy shop.Cart dynamic_score --weight load=.8\n"
      "  troupe policy shop.Cart --reset\n\n"
      "Nodes with a --state-directory keep the policies across a restart.\n\n"
      "For global options, see troupe --help");
  // This callback runs after that of a subcommand.
  command->callback([command, action = &cli.action, &common = cli.common, options] {
    if (command->get_subcommands().empty())
      *action = [&common, options] { run_policy(common, *options); };
    else if (std::ranges::any_of(command->get_options(), [](const auto* flag) { return flag->count() > 0; }))
      throw CLI::ValidationError("unexpected argument or option");
  });
  // Newer versions of CLI11 reject a subcommand's argument if its parent already has one with that name.
  add_policy_subcommands({*command, cli.common, cli.action});
  command->add_option("SERVICE", options->service, "service name (see troupe services)");
  command->add_option("NAME", options->name, "load-balancing policy to set: " + policy_names());
  command->add_flag("--reset", options->reset,
                    "remove the load-balancing policy and the weights from the traffic policy");
  command->add_option("--node", options->node, "show only this node")->type_name("NODE");
  command
      ->add_option("--weight", options->weights,
                   "weight of one term in the score that ranks replicas, such as load=.8 (see troupe "
                   "explain); can be repeated")
      ->type_name("TERM=WEIGHT")
      ->allow_extra_args(false);
}

}  // namespace troupe::command
