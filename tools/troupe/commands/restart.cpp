// `troupe restart` restarts nodes of a local cluster one at a time.
#include <algorithm>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "../command_line.hpp"
#include "../local_clusters.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

void run_restart(const common_options& common, std::vector<std::string> names, const std::string& group) {
  auto cluster = open_local_cluster(common);
  if (!group.empty()) {
    std::vector<std::string> groups;
    for (const auto& node_group : cluster.groups()) groups.push_back(node_group.name);
    for (const auto& node : cluster.nodes())
      if (node.group == group) names.push_back(node.name);
    if (std::find(groups.begin(), groups.end(), group) == groups.end())
      throw command_error(exit_not_found, "cluster " + cluster.name() + " has no group '" + group + "'" +
                                              format_alternatives(group, groups));
  }
  if (names.empty()) throw command_error(exit_usage, "no nodes to restart; specify NODE or --rolling GROUP");
  for (const auto& name : names) (void)value_or_throw(cluster.find(name));
  json restarted = json::array();
  for (const auto& name : names) {
    const auto exit_kind = value_or_throw(cluster.restart(name));
    // Wait until this node is serving again before stopping the next one.
    await_ready(cluster, {name},
                "if the change is deliberate, replace all nodes at once with troupe down and troupe up");
    restarted.push_back(name);
    if (exit_kind == local::local_cluster::stop_result::forced)
      std::fprintf(stderr, "troupe: killed %s because it did not exit within %s\n", name.c_str(),
                   format_duration(local::stop_timeout).c_str());
    if (common.format == format::table) std::printf("%s restarted\n", name.c_str());
  }
  if (common.format == format::json) print_json(json::object({{"restarted", std::move(restarted)}}));
}

}  // namespace

void add_restart_command(command_line& cli) {
  const auto nodes = std::make_shared<std::vector<std::string>>();
  const auto group = std::make_shared<std::string>();
  auto* command =
      cli.add_command("restart", "Restart local nodes one at a time, or start nodes that have exited",
                      "  troupe restart cart-2\n\n"
                      "  # Restart every replica of a group, waiting for each to become ready\n"
                      "  troupe restart --rolling cart\n",
                      [&common = cli.common, nodes, group] { run_restart(common, *nodes, *group); });
  command->add_option("NODE,--node", *nodes, "nodes to restart (see troupe ps)");
  command->add_option("--rolling", *group, "restart all replicas of this group")->type_name("GROUP");
}

}  // namespace troupe::command
