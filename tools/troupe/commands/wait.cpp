// `troupe wait` blocks until a service has a given number of replicas. It is intended for scripts.
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "../command_line.hpp"
#include "../connection.hpp"
#include "../eventually.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "local_cluster/member_report.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct wait_options {
  std::string service;
  std::size_t replicas = 1;
  duration timeout = std::chrono::seconds(30);
};

/// Returns the names of the members that accept calls to `service`.
std::vector<std::string> ready_replica_names(const connection& cluster, const std::string& service) {
  std::vector<std::string> names;
  for (const auto& member : cluster.members()) {
    const auto& offered = member.registration.services;
    if (member.state == membership::state::alive && member.mode == membership::mode::ready &&
        std::any_of(offered.begin(), offered.end(), [&](const auto& entry) {
          return entry.name == service && entry.readiness == ready_state::ready && !entry.stuck;
        }))
      names.push_back(member.name);
  }
  return names;
}

/// Returns a line for each reason why a live replica of `service` accepts no calls.
std::string explain_unready_replicas(connection& cluster, const std::string& service) {
  if (!cluster.is_served(service)) return "";
  const auto replicas = cluster.members_serving(service);
  const auto reply = first_success(replicas, [&](const auto& member) {
    return cluster.admin().members().to_node(member.id.node).timeout(admin_call_timeout);
  });
  if (!reply) return "\n  cannot ask the replicas for their state: " + reply.error().message;
  const local::member_report report(cluster.observer(), *reply);
  std::string lines;
  for (const auto& replica : replicas)
    for (const auto member : report.list().getMembers())
      if (member.getId() == replica.id.node.value) lines += local::explain_unready(member, service);
  return lines;
}

void wait_for_replicas(const common_options& common, const wait_options& options) {
  std::optional<connection> cluster;
  std::optional<command_error> unreachable;
  std::vector<std::string> replicas;
  const bool has_enough = eventually(options.timeout, [&] {
    try {
      if (!cluster) cluster.emplace(common);
    } catch (const command_error& failure) {
      // An unreachable node may still be starting. Waiting does not fix other errors, such as a wrong key.
      if (failure.status() != code::unavailable) throw;
      unreachable = failure;
      return false;
    }
    replicas = ready_replica_names(*cluster, options.service);
    return replicas.size() >= options.replicas;
  });
  if (!cluster) throw *unreachable;
  if (!has_enough)
    throw command_error(exit_failed, "timed out after " + format_duration(options.timeout) + ": " +
                                         options.service + " has " + std::to_string(replicas.size()) +
                                         " of " + std::to_string(options.replicas) + " replicas" +
                                         (replicas.empty() ? "" : " (" + join_strings(replicas) + ")") +
                                         explain_unready_replicas(*cluster, options.service));
  print_outcome(common, options.service + " is served by " + join_strings(replicas),
                json::object({{"service", options.service}, {"nodes", replicas}}));
}

}  // namespace

void add_wait_command(command_line& cli) {
  const auto options = std::make_shared<wait_options>();
  auto* command =
      cli.add_command("wait", "Wait until a service has enough replicas",
                      "  troupe wait shop.Cart\n  troupe wait shop.Cart --replicas 3 --timeout 1m\n",
                      [&common = cli.common, options] { wait_for_replicas(common, *options); });
  command->add_option("SERVICE", options->service, "service to wait for")->required();
  command->add_option("--replicas", options->replicas, "minimum number of replicas (default: 1)")
      ->type_name("NUMBER");
  add_duration_option(command, "--timeout", options->timeout, "time to wait before failing (default: 30s)");
}

}  // namespace troupe::command
