#include "local_clusters.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <system_error>

#include <unistd.h>

#include "command_line.hpp"
#include "local_cluster/gateway_node.hpp"
#include "local_cluster/readiness.hpp"
#include "local_cluster/secrets.hpp"
#include "node/keyring_loader.hpp"
#include "output.hpp"

namespace troupe::command {

namespace {

namespace fs = std::filesystem;
using json = nlohmann::ordered_json;

constexpr duration node_ready_timeout = std::chrono::seconds(30);

std::vector<std::string> local_cluster_names() {
  std::vector<std::string> names;
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(find_state_directory(), ignored))
    if (fs::exists(entry.path() / "state.json", ignored)) names.push_back(entry.path().filename().string());
  std::sort(names.begin(), names.end());
  return names;
}

json node_status_json(const local::node_status& node) {
  return json::object({{"name", node.name},
                       {"group", node.group},
                       {"state", std::string(to_string(node.state))},
                       {"exitReason", node.exit_reason},
                       {"pid", node.state == local::process_state::exited ? 0 : node.process.pid},
                       {"address", node.address},
                       {"log", node.log.string()}});
}

/// Returns the directory that holds the logs of the cluster's last failed start. Its name cannot collide with
/// another cluster's state directory, because cluster names never contain '@'.
fs::path failed_logs_directory(const local::local_cluster& cluster) {
  return cluster.directory().parent_path() / (cluster.name() + "@failed");
}

/// Moves the logs of a cluster that failed to start out of its state directory, which is deleted when the
/// cluster is stopped. Nodes that are still running keep writing to the moved files. Returns a message that
/// tells the user where the logs are.
std::string preserve_logs(const local::local_cluster& cluster) {
  const auto target = failed_logs_directory(cluster);
  std::error_code failure;
  fs::rename(cluster.directory() / "logs", target, failure);
  return failure ? "its logs could not be moved to " + target.string() + ": " + failure.message()
                 : "its logs are in " + target.string() + " until the next start";
}

bool exposes_all_methods(const local::local_cluster& cluster) {
  const auto groups = cluster.groups();
  return std::any_of(groups.begin(), groups.end(), [](const auto& group) {
    return std::count(group.arguments.begin(), group.arguments.end(), local::expose_all_argument) > 0;
  });
}

/// Adds a node that runs the HTTP gateway, if its program exists.
void add_gateway_if_available(local::cluster_file& file) {
  if (const auto program = local::find_program(gateway_program.name))
    return void(local::add_gateway(file, *program));
  print_warning("starting no gateway, as with --no-gateway: " + describe_missing(gateway_program));
  (void)local::take_gateway_address(file);
}

/// Returns the gateway's listen address, such as "127.0.0.1:8080", or an empty string if no node is
/// configured with one.
std::string http_address_of(const local::local_cluster& cluster) {
  for (const auto& group : cluster.groups()) {
    const auto flag = std::find(group.arguments.begin(), group.arguments.end(), local::gateway_option);
    if (flag != group.arguments.end() && flag + 1 != group.arguments.end()) return flag[1];
  }
  return {};
}

/// Returns the bearer token that was generated for operators to access the cluster's HTTP gateway. Returns an
/// empty string if the cluster has no `troupe gateway` node, or if the gateway is configured with its own
/// authentication.
std::string operator_token_of(const local::local_cluster& cluster) {
  for (const auto& group : cluster.groups()) {
    if (std::find(group.arguments.begin(), group.arguments.end(), local::gateway_option) ==
        group.arguments.end())
      continue;
    const bool has_own_authentication =
        std::any_of(group.arguments.begin(), group.arguments.end(), [](const auto& argument) {
          return argument.starts_with("--gateway.tokens") || argument.starts_with("--gateway.client");
        });
    return group.subcommand == "gateway" && !has_own_authentication
               ? local::operator_token(cluster.directory())
               : "";
  }
  return {};
}

/// Sends `signal` to each named node and prints the result.
void signal_nodes(const common_options& common, const std::vector<std::string>& names, int signal,
                  const std::string& past_tense) {
  auto cluster = open_local_cluster(common);
  // Validate all node names first, so that no node is signaled if one name is mistyped.
  for (const auto& name : names) (void)value_or_throw(cluster.find(name));
  json signaled = json::array();
  for (const auto& name : names) {
    value_or_throw(cluster.kill(name, signal));
    signaled.push_back(name);
    if (common.format == format::table) std::printf("%s %s\n", name.c_str(), past_tense.c_str());
  }
  if (common.format == format::json) print_json(json::object({{past_tense, std::move(signaled)}}));
}

}  // namespace

local::local_cluster open_local_cluster(const common_options& common) {
  if (!common.address.empty())
    throw command_error(exit_usage, "this command manages local processes and cannot be used with --address");
  const auto names = local_cluster_names();
  auto name = common.cluster;
  if (name.empty() && names.empty())
    throw command_error(exit_not_found, "no local cluster is running (looked for .troupe/NAME in " +
                                            fs::current_path().string() +
                                            " and its parents); start one with troupe up PATH");
  if (name.empty() && names.size() > 1)
    throw command_error(
        exit_usage, "several local clusters are running; select one with --cluster: " + join_strings(names));
  if (name.empty()) name = names.front();
  if (std::find(names.begin(), names.end(), name) == names.end())
    throw command_error(exit_not_found,
                        "cluster '" + name + "' is not running locally" +
                            (names.empty() ? "" : "; running clusters: " + join_strings(names)) +
                            "; start it with troupe up PATH");
  return value_or_throw(local::local_cluster::open(find_state_directory() / name));
}

std::optional<local::local_cluster> find_local_cluster_at(const std::string& address) {
  for (const auto& name : local_cluster_names())
    if (auto cluster = local::local_cluster::open(find_state_directory() / name))
      for (const auto& node : cluster->nodes())
        if (node.address == address) return std::move(*cluster);
  return std::nullopt;
}

void await_ready(const local::local_cluster& cluster, std::vector<std::string> names,
                 const std::string& advice_if_refused) {
  const auto ready = local::wait_until_ready(cluster, std::move(names), node_ready_timeout);
  if (ready) return;
  const bool has_advice = ready.error().code == code::failed_precondition && !advice_if_refused.empty();
  throw command_error(exit_failed, ready.error().message + (has_advice ? "\n" + advice_if_refused : ""));
}

void add_start_options(CLI::App* command, start_options& options) {
  command
      ->add_option("--log-level", options.log_level,
                   "log level of the nodes: trace, debug, info, warn, error or off")
      ->capture_default_str();
  command->add_flag("--no-gateway", options.no_gateway, "do not start an HTTP gateway node");
  add_duration_option(command, "--timeout", options.timeout,
                      "how long to wait for the nodes to become ready (default: 30s)");
}

local::local_cluster start_cluster(const common_options& common, local::cluster_file file,
                                   const start_options& options) {
  if (!common.cluster.empty()) file.name = common.cluster;
  if (!options.no_gateway) add_gateway_if_available(file);
  // Record the current directory as the nodes' default working directory, so that a node keeps it even if
  // `troupe restart` is later run from a subdirectory.
  for (auto& group : file.groups)
    if (group.working_directory.empty()) group.working_directory = fs::current_path();
  auto cluster = local::local_cluster::up(
      file, {.directory = local::default_directory(file.name), .log_level = options.log_level});
  if (!cluster) throw command_error(exit_not_started, cluster.error().message);
  std::error_code ignored;  // if old logs cannot be removed, `preserve_logs` reports an error later
  fs::remove_all(failed_logs_directory(*cluster), ignored);

  progress_line progress;
  const auto show_progress = [&](std::size_t ready, std::size_t total) {
    progress.show(cluster->name() + ": " + std::to_string(ready) + " of " + std::to_string(total) +
                  " nodes ready");
  };
  show_progress(0, cluster->nodes().size());
  const auto ready = local::wait_until_ready(*cluster, {}, options.timeout, show_progress);
  progress.finish();
  if (!ready) {
    const auto logs = preserve_logs(*cluster);
    (void)cluster->down(std::chrono::seconds(2));
    throw command_error(exit_not_started,
                        ready.error().message + "\ncluster " + cluster->name() + " was stopped; " + logs);
  }
  return *std::move(cluster);
}

void print_nodes(const common_options& common, const local::local_cluster& cluster) {
  const auto nodes = cluster.nodes();
  const auto http = http_address_of(cluster);
  if (common.format == format::json) {
    json statuses = json::array();
    for (const auto& node : nodes) statuses.push_back(node_status_json(node));
    auto output = json::object({{"cluster", cluster.name()}, {"nodes", std::move(statuses)}});
    if (!http.empty()) output["http"] = "http://" + http;
    if (!http.empty()) output["exposesAllMethods"] = exposes_all_methods(cluster);
    return print_json(output);
  }
  table rows({{"NODE"}, {"STATE"}, {"PID", align::right}, {"ADDRESS"}, {""}});
  for (const auto& node : nodes) {
    const std::string state(to_string(node.state));
    rows.add_row({node.name,
                  {state, state_color(state)},
                  node.state == local::process_state::exited ? "-" : std::to_string(node.process.pid),
                  node.address,
                  node.exit_reason});
  }
  rows.print();
  if (http.empty()) return;
  std::printf("\nHTTP gateway: http://%s\n", http.c_str());
  if (exposes_all_methods(cluster))
    std::puts(
        "The gateway exposes all methods without $Troupe.expose(false), unlike a production gateway; "
        "set gateway.expose in the cluster file to change that");
  if (const auto token = operator_token_of(cluster); !token.empty())
    std::printf("Operator token, for the dashboard and the admin API: %s\nDashboard: http://%s/#token=%s\n",
                token.c_str(), http.c_str(), token.c_str());
}

void add_signal_command(command_line& cli, const std::string& name, const std::string& description,
                        int signal, const std::string& past_tense) {
  const auto nodes = std::make_shared<std::vector<std::string>>();
  cli.add_command(name, description, "  troupe " + name + " cart-2\n  troupe " + name + " cart-2 cart-3\n",
                  [&common = cli.common, nodes, signal, past_tense] {
                    signal_nodes(common, *nodes, signal, past_tense);
                  })
      ->add_option("NODE,--node", *nodes, "node names, as listed by troupe ps")
      ->required();
}

}  // namespace troupe::command
