#include "processes.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <system_error>

#include <unistd.h>

#include <troupe/base/endpoint.hpp>

#include "local_cluster/free_ports.hpp"
#include "local_cluster/readiness.hpp"
#include "local_cluster/secrets.hpp"
#include "net/socket.hpp"
#include "node/keyring_loader.hpp"
#include "output.hpp"

namespace troupe::command {

namespace {

namespace fs = std::filesystem;
using json = nlohmann::ordered_json;

constexpr duration ready_limit = std::chrono::seconds(30);

std::vector<std::string> clusters_here() {
  std::vector<std::string> names;
  std::error_code ignored;
  for (const auto& one : fs::directory_iterator(nearest_state(), ignored))
    if (fs::exists(one.path() / "state.json", ignored)) names.push_back(one.path().filename().string());
  std::sort(names.begin(), names.end());
  return names;
}

json node_status_json(const local::node_status& node) {
  return json::object({{"name", node.name},
                       {"group", node.group},
                       {"state", std::string(to_string(node.state))},
                       {"exitReason", node.ending},
                       {"pid", node.state == local::process_state::exited ? 0 : node.process.pid},
                       {"address", node.address},
                       {"log", node.log.string()}});
}

/// Where the logs of a cluster's last failed start are kept. No cluster's name contains '@'.
fs::path failed_logs_folder(const local::local_cluster& cluster) {
  return cluster.folder().parent_path() / (cluster.name() + "@failed");
}

/// Moves the logs out of the folder that `down` removes. The nodes keep writing to their open files. Gives a
/// sentence with the location of the logs.
std::string keep_logs(const local::local_cluster& cluster) {
  const auto target = failed_logs_folder(cluster);
  std::error_code failure;
  fs::rename(cluster.folder() / "logs", target, failure);
  return failure ? "its logs could not be moved to " + target.string() + ": " + failure.message()
                 : "its logs are in " + target.string() + " until it is started again";
}

constexpr const char* gateway_option = "--gateway.listen";

/// Lets the cluster begin with a node more, which answers HTTP for it; at port 8080 where that is free.
void add_gateway(local::cluster_file& to) {
  endpoint usual = parse_endpoint(usual_gateway_address).value();
  if (const auto is_free = net::listen_by_tcp(usual); !is_free)
    if (const auto other = local::find_free_ports(1)) usual.port = other->front();
  auto options = to.options;
  options.insert(options.end(), {gateway_option, to_string(usual)});
  to.groups.push_back({.name = "gateway",
                       .program = fs::read_symlink("/proc/self/exe"),
                       .arguments = std::move(options),
                       .subcommand = "gateway"});
  if (to.certificates)
    for (auto& group : to.groups)
      group.arguments.emplace_back("--impersonate=node:gateway-1: client:* operator:*");
}

/// "127.0.0.1:8080"; empty where nobody is told to answer HTTP.
std::string http_address_of(const local::local_cluster& of) {
  for (const auto& group : of.groups()) {
    const auto said = std::find(group.arguments.begin(), group.arguments.end(), gateway_option);
    if (said != group.arguments.end() && said + 1 != group.arguments.end()) return said[1];
  }
  return {};
}

/// The generated token, if the gateway that `http_address_of` finds accepts it.
std::string operator_token_of(const local::local_cluster& of) {
  for (const auto& group : of.groups()) {
    if (std::find(group.arguments.begin(), group.arguments.end(), gateway_option) == group.arguments.end())
      continue;
    const bool has_own_authentication =
        std::any_of(group.arguments.begin(), group.arguments.end(), [](const auto& each) {
          return each.starts_with("--gateway.tokens") || each.starts_with("--gateway.client");
        });
    return group.subcommand == "gateway" && !has_own_authentication ? local::operator_token(of.folder()) : "";
  }
  return {};
}

/// Does the same to each node named, and says so.
void signal_nodes(const common_options& common, const std::vector<std::string>& names, int signal,
                  const std::string& past) {
  auto here = local_cluster_of(common);
  for (const auto& name : names) (void)take(here.find(name));  // all or none
  json all = json::array();
  for (const auto& name : names) {
    take(here.kill(name, signal));
    all.push_back(name);
    if (common.format == format::table) std::printf("%s %s\n", name.c_str(), past.c_str());
  }
  if (common.format == format::json) print_json(json::object({{past, std::move(all)}}));
}

}  // namespace

local::local_cluster local_cluster_of(const common_options& common) {
  if (!common.address.empty())
    throw stopped(usage_error, "this command works on the processes of this machine: leave --address out");
  const auto names = clusters_here();
  auto name = common.cluster;
  if (name.empty() && names.empty())
    throw stopped(nothing_there, "no cluster is up here (looked for .troupe/NAME in " +
                                     fs::current_path().string() +
                                     " and above): start one with troupe up PATH");
  if (name.empty() && names.size() > 1)
    throw stopped(usage_error, "several clusters are up: say --cluster with one of " + joined(names));
  if (name.empty()) name = names.front();
  if (std::find(names.begin(), names.end(), name) == names.end())
    throw stopped(nothing_there, "cluster '" + name + "' is not up here" +
                                     (names.empty() ? "" : "; there are " + joined(names)) +
                                     ": start it with troupe up PATH");
  return take(local::local_cluster::open(nearest_state() / name));
}

std::optional<local::local_cluster> local_cluster_at(const std::string& address) {
  for (const auto& name : clusters_here())
    if (auto one = local::local_cluster::open(nearest_state() / name))
      for (const auto& node : one->nodes())
        if (node.address == address) return std::move(*one);
  return std::nullopt;
}

void await_ready(const local::local_cluster& here, std::vector<std::string> names) {
  if (const auto ready = local::wait_until_ready(here, std::move(names), ready_limit); !ready)
    throw stopped(failed, ready.error().message);
}

void add_start_options(CLI::App* command, start_options& into) {
  command->add_option("--log-level", into.log_level, "of the nodes: trace, debug, info, warn, error, off")
      ->capture_default_str();
  command->add_flag("--no-gateway", into.no_gateway, "no node more that answers HTTP");
  add_duration(command, "--timeout", into.limit, "how long it may take (30s)");
}

local::local_cluster start_cluster(const common_options& common, local::cluster_file file,
                                   const start_options& options) {
  if (!common.cluster.empty()) file.name = common.cluster;
  if (!options.no_gateway) add_gateway(file);
  // Also when they are restarted from a folder below.
  for (auto& group : file.groups)
    if (group.working_directory.empty()) group.working_directory = fs::current_path();
  auto made = local::local_cluster::up(
      file, {.folder = local::default_folder(file.name), .log_level = options.log_level});
  if (!made) throw stopped(not_started, made.error().message);
  std::error_code ignored;  // keep_logs reports it if the folder is still in the way
  fs::remove_all(failed_logs_folder(*made), ignored);

  progress_line progress;
  const auto show = [&](std::size_t ready, std::size_t all) {
    progress.show(made->name() + ": " + std::to_string(ready) + " of " + std::to_string(all) +
                  " nodes ready");
  };
  show(0, made->nodes().size());
  const auto ready = local::wait_until_ready(*made, {}, options.limit, show);
  progress.end();
  if (!ready) {
    const auto logs = keep_logs(*made);
    (void)made->down(std::chrono::seconds(2));
    throw stopped(not_started,
                  ready.error().message + "\ncluster " + made->name() + " was ended again; " + logs);
  }
  return *std::move(made);
}

void print_nodes(const common_options& common, const local::local_cluster& of) {
  const auto nodes = of.nodes();
  const auto http = http_address_of(of);
  if (common.format == format::json) {
    json all = json::array();
    for (const auto& node : nodes) all.push_back(node_status_json(node));
    auto told = json::object({{"cluster", of.name()}, {"nodes", std::move(all)}});
    if (!http.empty()) told["http"] = "http://" + http;
    return print_json(told);
  }
  table shown({{"NODE"}, {"STATE"}, {"PID", align::right}, {"ADDRESS"}, {""}});
  for (const auto& node : nodes) {
    const std::string state(to_string(node.state));
    shown.add({node.name,
               {state, colour_of_state(state)},
               node.state == local::process_state::exited ? "-" : std::to_string(node.process.pid),
               node.address,
               node.ending});
  }
  shown.print();
  if (http.empty()) return;
  std::printf("\nHTTP is answered at http://%s\n", http.c_str());
  if (const auto token = operator_token_of(of); !token.empty())
    std::printf("Operator token, for the actions and the Calls view of its page: %s\n", token.c_str());
}

void add_signal_command(command_line& to, const std::string& name, const std::string& what, int signal,
                        const std::string& past) {
  const auto nodes = std::make_shared<std::vector<std::string>>();
  to.add_command(name, what, "  troupe " + name + " cart-2\n  troupe " + name + " cart-2 cart-3\n",
                 [&common = to.common, nodes, signal, past] { signal_nodes(common, *nodes, signal, past); })
      ->add_option("NODE,--node", *nodes, "names, as troupe ps shows them")
      ->required();
}

}  // namespace troupe::command
