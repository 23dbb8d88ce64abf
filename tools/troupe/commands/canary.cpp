// `troupe canary` shows or changes the percentage of a service's calls that a version receives.
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "../admin_json.hpp"
#include "../command_line.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "../policy_client.hpp"
#include "node/admin/policy_manager.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct canary_options {
  std::string service;
  std::string version;
  double percent = 0;
  bool reset = false;
};

void show_canaries(const common_options& common, const connection& cluster, const std::string& service) {
  // A replica reports the percentages of its own policy file, so prefer those whose file the callers use.
  auto replicas = cluster.members_serving(service);
  const auto file = policy_file_for_callers(cluster.replicas(), service);
  std::stable_partition(replicas.begin(), replicas.end(), [&](const membership::member& member) {
    return std::ranges::find(member.registration.services, service, &membership::service_entry::name)
               ->config == file;
  });
  const auto reply = response_or_throw(first_success(replicas, [&](const auto& member) {
    return cluster.admin()
        .explain(service, admin::ANY_METHOD, false, 0)
        .to_node(member.id.node)
        .timeout(admin_call_timeout);
  }));
  const auto explanation = reply->getExplanation();
  json canaries = json::array();
  table output({{"VERSION"}, {"PERCENT", align::right}, {"REPLICAS", align::right}});
  for (const auto canary : explanation.getCanaries()) {
    canaries.push_back(to_json(capnp::DynamicStruct::Reader(canary)));
    output.add_row({std::string(canary.getVersion().cStr()), format_fixed(canary.getPercent(), 2),
                    std::to_string(canary.getReplicas())});
  }
  if (common.format == format::json)
    print_json(json::object({{"service", service}, {"canaries", canaries}}));
  else if (canaries.empty())
    print_line(service + " has no canary");
  else
    output.print();
}

void change_canary(const common_options& common, const connection& cluster, const canary_options& options) {
  policy_client(cluster).edit(common, options.service, [&](rpc::traffic_policy& policy) {
    if (options.reset)
      policy.shares.canaries.clear();
    else
      policy.shares.canaries[options.version] = options.percent;
  });
}

}  // namespace

void add_canary_command(command_line& cli) {
  const auto options = std::make_shared<canary_options>();
  auto* command = cli.add_command(
      "canary", "Show or change the percentage of calls that a version receives",
      "  # Show the canaries of a service\n"
      "  troupe canary shop.Cart\n\n"
      "  # Send 5% of the calls to the replicas with the version label v2\n"
      "  troupe canary shop.Cart v2 5\n\n"
      "  # Remove all percentages\n"
      "  troupe canary shop.Cart --reset\n\n"
      "The percentages are the key 'canary' of the service's traffic policy; see troupe policy.\n",
      [&common = cli.common, options] {
        const connection cluster(common);
        if (options->version.empty() && !options->reset)
          return show_canaries(common, cluster, options->service);
        change_canary(common, cluster, *options);
      });
  command->add_option("SERVICE", options->service, "service name (see troupe services)")->required();
  auto* version = command->add_option("VERSION", options->version, "version label (see troupe members)");
  version->needs(command->add_option("PERCENT", options->percent, "percentage of the calls, from 0 to 100")
                     ->check(CLI::Range(0., 100.)));
  command->add_flag("--reset", options->reset, "remove all percentages of the service")->excludes(version);
}

}  // namespace troupe::command
