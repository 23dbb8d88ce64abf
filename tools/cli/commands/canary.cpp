// `troupe canary` shows or changes the percentage of a service's calls that a version receives.
#include <algorithm>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "../admin_json.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"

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
  const auto reply =
      response_or_throw(first_success(cluster.members_serving(service), [&](const auto& member) {
        return cluster.admin()
            .explain(service, admin::ANY_METHOD, false, 0)
            .to_node(member.id.node)
            .timeout(admin_call_timeout);
      }));
  const auto explanation = reply->getExplanation();
  json canaries = json::array();
  table output({{"VERSION"}, {"PERCENT", align::right}, {"REPLICAS", align::right}, {"SOURCE"}});
  for (const auto canary : explanation.getCanaries()) {
    canaries.push_back(to_json(capnp::DynamicStruct::Reader(canary)));
    output.add_row({std::string(canary.getVersion().cStr()), format_fixed(canary.getPercent(), 2),
                    std::to_string(canary.getReplicas()), canary.getIsOverride() ? "runtime" : "options"});
  }
  if (common.format == format::json)
    print_json(json::object({{"service", service}, {"canaries", canaries}}));
  else if (canaries.empty())
    print_line(service + " has no canary");
  else
    output.print();
}

void change_canary(const common_options& common, const connection& cluster, const canary_options& options) {
  auto replicas = cluster.members_serving(options.service);
  const bool has_version = std::any_of(replicas.begin(), replicas.end(), [&](const auto& member) {
    return member.registration.version_label == options.version;
  });
  // A draining node rejects all calls, and its percentages disappear with it.
  std::erase_if(replicas, [](const auto& member) { return member.mode == membership::mode::draining; });
  if (replicas.empty())
    throw command_error(exit_failed, "all replicas of " + options.service + " are draining");
  const auto responses = fan_out(replicas, [&](const auto& member) {
    return cluster.admin()
        .canary(options.service, options.version, options.percent)
        .to_node(member.id.node)
        .timeout(admin_call_timeout);
  });
  std::vector<std::string> updated, errors;
  for (std::size_t i = 0; i < replicas.size(); ++i)
    if (responses[i])
      updated.push_back(replicas[i].name);
    else
      errors.push_back(replicas[i].name + ": " + responses[i].error().describe());
  std::sort(updated.begin(), updated.end());
  if (!errors.empty())
    throw command_error(exit_failed, "cannot update all replicas of " + options.service +
                                         " (updated: " + (updated.empty() ? "none" : join_strings(updated)) +
                                         "); 'troupe canary " + options.service +
                                         "' shows the percentages in effect\n" + join_strings(errors, "\n"));
  if (!options.reset && !has_version)
    std::fprintf(stderr,
                 "troupe: no replica of %s has version %s yet; the percentage applies once one starts\n",
                 options.service.c_str(), options.version.c_str());
  json report = json::object({{"service", options.service}, {"nodes", updated}});
  if (options.reset)
    return print_outcome(common, "removed the canary overrides of " + options.service, report);
  report["version"] = options.version;
  report["percent"] = options.percent;
  print_outcome(common,
                "version " + options.version + " now receives " + format_fixed(options.percent, 2) +
                    " % of the calls to " + options.service,
                report);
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
      "  # Remove all percentages that this command has set\n"
      "  troupe canary shop.Cart --reset\n\n"
      "A percentage lasts until all the replicas that are running now have exited. To make it\n"
      "permanent, set hosting.canary_percent on the canary replicas.\n",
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
  command->add_flag("--reset", options->reset, "remove the overrides, restoring the replicas' options")
      ->excludes(version);
}

}  // namespace troupe::command
