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
  for (const auto& member : cluster.live_members()) {
    version_by_node[member.name] = member.registration.version_label;
    for (const auto& service : member.registration.services)
      if (builtins == builtin_services::shown || !is_admin_service(service.name))
        nodes_by_service[service.name].push_back(member.name);
  }
  json services_json = json::array();
  table output({{"SERVICE"}, {"REPLICAS", align::right}, {"NODES"}});
  for (auto& [name, replicas] : nodes_by_service) {
    std::sort(replicas.begin(), replicas.end());
    services_json.push_back(json::object({{"name", name}, {"nodes", replicas}}));
    for (auto& replica : replicas)
      if (const auto& version = version_by_node[replica]; !version.empty()) {
        services_json.back()["versions"][replica] = version;
        replica += " (" + version + ")";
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
