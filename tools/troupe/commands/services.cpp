// `troupe services` lists the services of a cluster and the nodes that host them.
#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include "../command_line.hpp"
#include "../connection.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

enum class builtin_services : bool { hidden, shown };

void list_services(const common_options& common, builtin_services builtins) {
  connection cluster(common);
  std::map<std::string, std::vector<std::string>> nodes_by_service;
  std::map<std::string, std::string> version_by_node;
  std::map<std::pair<std::string, std::string>, ready_state> readiness;  // by service and node
  for (const auto& member : cluster.live_members()) {
    version_by_node[member.name] = member.registration.version_label;
    for (const auto& service : member.registration.services) {
      if (builtins == builtin_services::hidden && is_admin_service(service.name)) continue;
      nodes_by_service[service.name].push_back(member.name);
      readiness[{service.name, member.name}] = service.readiness;
    }
  }
  json services_json = json::array();
  table output({{"SERVICE"}, {"REPLICAS", align::right}, {"NODES"}});
  for (auto& [name, replicas] : nodes_by_service) {
    std::sort(replicas.begin(), replicas.end());
    services_json.push_back(json::object({{"name", name}, {"nodes", replicas}}));
    for (auto& replica : replicas) {
      std::vector<std::string> notes;
      if (const auto& version = version_by_node[replica]; !version.empty())
        services_json.back()["versions"][replica] = notes.emplace_back(version);
      if (const auto state = readiness[{name, replica}]; state != ready_state::ready)
        services_json.back()["unready"][replica] = notes.emplace_back(to_string(state));
      if (!notes.empty()) replica += " (" + join_strings(notes) + ")";
    }
    output.add_row({name, std::to_string(replicas.size()), join_strings(replicas)});
  }
  if (common.format == format::json)
    print_json(json::object({{"cluster", cluster.cluster_name()}, {"services", std::move(services_json)}}));
  else
    output.print();
}

}  // namespace

void add_services_command(command_line& cli) {
  const auto show_all = std::make_shared<bool>(false);
  cli.add_command("services", "List services and the nodes that host them",
                  "  troupe services\n  troupe services --all\n",
                  [&common = cli.common, show_all] {
                    list_services(common, *show_all ? builtin_services::shown : builtin_services::hidden);
                  })
      ->add_flag("--all", *show_all, "include the built-in admin services");
}

}  // namespace troupe::command
