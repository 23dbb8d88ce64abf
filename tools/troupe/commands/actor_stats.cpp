// `troupe actor stats` shows how the virtual actors of a service are distributed over its replicas, and lists
// the busiest and the largest actors.
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "../actor_commands.hpp"
#include "../admin_json.hpp"
#include "../cluster_status.hpp"
#include "../command_line.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "base/format_bytes.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct actors_options {
  std::string service;
  unsigned limit = 5;
};

json to_json_with_node(const std::string& node, capnp::DynamicStruct::Reader reader) {
  json object = json::object({{"node", node}});
  object.update(to_json(reader));
  return object;
}

void keep_top(json& actors, const char* sort_field, std::size_t limit) {
  auto& entries = actors.get_ref<json::array_t&>();
  std::stable_sort(entries.begin(), entries.end(), [sort_field](const json& lhs, const json& rhs) {
    return lhs.at(sort_field) > rhs.at(sort_field);
  });
  entries.resize(std::min(limit, entries.size()));
}

/// Pairs of a title and a JSON field, which apart from the first is the name of a metric.
const std::vector<std::pair<std::string, std::string>> replica_columns = {
    {"NODE", "node"},
    {"SHARDS", "actor_shards"},
    {"ACTIVE", "actors"},
    {"MEMORY", "actor_bytes"},
    {"ACTIVATIONS", "actor_activations"},
    {"HANDOFFS", "actor_handoffs"},
    {"SAVES", "actor_saves"},
    {"SAVE CONFLICTS", "actor_save_conflicts"},
    {"FAILED SAVES", "actor_failed_saves"}};

/// Returns the numbers of one replica. `store_problem` is as detailed as the caller may see it.
json describe_replica(const std::string& node, const cluster_view::hosted_service& hosted,
                      const std::string& store_problem) {
  json object = json::object({{"node", node}, {"error", store_problem}});
  for (const auto& [title, field] : replica_columns) object.emplace(field, 0);  // A node omits zeros.
  for (const auto& [name, value] : hosted.metrics)
    if (name.starts_with("actor") && !name.ends_with("_seconds")) object[name] = hosted.count(name);
  return object;
}

json count_actors(const connection& cluster, const actors_options& options) {
  json nodes = json::array(), busiest = json::array(), largest = json::array();
  std::vector<membership::member> hosts;
  const auto replicas = cluster.members_serving(options.service);
  const auto service_responses = fan_out(replicas, [&](const auto& replica) {
    return cluster.admin().services().to_node(replica.id.node).timeout(admin_call_timeout);
  });
  auto statuses = fetch_statuses(cluster, replicas);
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    if (!statuses.contains(replicas[i].name)) continue;
    if (!service_responses[i]) {
      warn_node_missing(replicas[i].name, service_responses[i].error());
      continue;
    }
    for (const auto service : service_responses[i]->getServices()) {
      if (wire::view_of(service.getName()) != options.service) continue;
      if (!service.getHasActors())
        throw command_error(exit_not_found, options.service + " is not a virtual actor service");
      nodes.push_back(describe_replica(replicas[i].name, statuses[replicas[i].name].hosted[options.service],
                                       wire::text_of(service.getStoreProblem())));
      hosts.push_back(replicas[i]);
    }
  }
  const auto actor_responses = fan_out(hosts, [&](const auto& replica) {
    return cluster.actor_admin()
        .actors(options.service, static_cast<std::uint8_t>(options.limit))
        .to_node(replica.id.node);
  });
  for (std::size_t i = 0; i < hosts.size(); ++i) {
    if (!actor_responses[i]) {
      warn_node_missing(hosts[i].name, actor_responses[i].error());
      continue;
    }
    for (const auto actor : actor_responses[i]->getBusiest())
      busiest.push_back(to_json_with_node(hosts[i].name, actor));
    for (const auto actor : actor_responses[i]->getLargest())
      largest.push_back(to_json_with_node(hosts[i].name, actor));
  }
  keep_top(busiest, "calls", options.limit);
  keep_top(largest, "bytes", options.limit);
  return json::object({{"nodes", nodes}, {"busiest", busiest}, {"largest", largest}});
}

/// Prints a JSON array as a table. Each element of `columns` pairs a column title with a JSON field name.
void print_fields(const json& rows, const std::vector<std::pair<std::string, std::string>>& columns) {
  std::vector<column> titles;
  for (const auto& [title, field] : columns)
    titles.push_back({title, field == "node" || field == "key" ? align::left : align::right});
  table output(std::move(titles));
  for (const auto& entry : rows) {
    std::vector<cell> row;
    for (const auto& [title, field] : columns) {
      const auto& value = entry.at(field);
      row.emplace_back(field.ends_with("bytes") ? format_bytes(value)
                       : value.is_string()      ? value.get<std::string>()
                                                : value.dump());
    }
    output.add_row(std::move(row));
  }
  output.print();
}

void show_actors(const common_options& common, const actors_options& options) {
  const auto report = count_actors(connection(common), options);
  if (common.format == format::json) return print_json(report);
  print_fields(report.at("nodes"), replica_columns);
  for (const auto& node : report.at("nodes"))
    if (const auto reason = node.value("error", ""); !reason.empty())
      print_line(node.value("node", "") + " cannot serve its actors: " + reason);
  if (report.at("busiest").empty()) return;
  print_line("");
  print_fields(report.at("busiest"), {{"BUSIEST ACTOR", "key"}, {"NODE", "node"}, {"CALLS", "calls"}});
  print_line("");
  print_fields(report.at("largest"), {{"LARGEST ACTOR", "key"}, {"NODE", "node"}, {"SIZE", "bytes"}});
}

}  // namespace

void add_actor_stats_command(command_line& cli) {
  const auto options = std::make_shared<actors_options>();
  auto* command =
      cli.add_command("stats", "Show virtual actor counts per node, and the busiest and largest actors",
                      "  troupe actor stats bank.Account\n",
                      [&common = cli.common, options] { show_actors(common, *options); });
  command->add_option("SERVICE", options->service, "name of a virtual actor service")->required();
  command->add_option("--limit", options->limit, "number of busiest and largest actors to list")
      ->check(CLI::Range(1, 255))
      ->capture_default_str();
}

}  // namespace troupe::command
