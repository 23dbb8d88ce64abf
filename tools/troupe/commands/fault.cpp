// `troupe fault` injects latency or errors into a service, or latency and packet loss into a node's inbound
// traffic.
#include <memory>
#include <nlohmann/json.hpp>

#include "../command_line.hpp"
#include "../connection.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct fault_options {
  std::string node;
  std::string service;
  duration delay{0};
  int fail_percent = 0;
  int reject_percent = 0;
  std::string from = "*";
  int drop_percent = 0;
};

/// Returns a copy of `common` whose address is that of `node`, so that the CLI connects to the node directly.
/// Clearing a network fault requires this, because the fault may have caused the other members to declare the
/// node dead.
common_options with_direct_address(const std::string& node, common_options common) {
  for (const auto& member : connection(common).members())
    if (member.name == node) common.address = to_string(member.address);
  return common;
}

void inject_network_fault(const common_options& common, const fault_options& options) {
  connection cluster(with_direct_address(options.node, common));
  const auto reply = response_or_throw(cluster.admin()
                                           .networkFault(options.from, to_micros(options.delay),
                                                         static_cast<std::uint8_t>(options.drop_percent))
                                           .to_node(cluster.require_node(options.node))
                                           .result()
                                           .wait());
  std::vector<std::string> sources, effects;
  for (const auto name : reply->getMembers()) sources.emplace_back(name.cStr());
  if (options.delay > 0s) effects.push_back(format_duration(options.delay) + " delay");
  if (options.drop_percent > 0) effects.push_back(std::to_string(options.drop_percent) + " % packet loss");
  print_outcome(common,
                "traffic to " + options.node + " from " +
                    (sources.empty() ? options.from + ": no fault active"
                                     : join_strings(sources) + ": " + join_strings(effects)),
                json::object({{"node", options.node},
                              {"from", sources},
                              {"delayMicros", to_micros(options.delay)},
                              {"dropPercent", options.drop_percent}}));
}

void inject_fault(const common_options& common, const fault_options& options) {
  if (options.delay > std::chrono::minutes(1)) throw command_error(exit_usage, "--delay must not exceed 1m");
  if (options.service.empty()) return inject_network_fault(common, options);
  connection cluster(common);
  // Validate the service name: this throws an error that lists the available services if it is unknown.
  (void)cluster.members_serving(options.service);
  const auto micros = std::chrono::duration_cast<std::chrono::microseconds>(options.delay).count();
  (void)response_or_throw(cluster.admin()
                              .fault(options.service, static_cast<std::uint64_t>(micros),
                                     static_cast<std::uint8_t>(options.fail_percent),
                                     static_cast<std::uint8_t>(options.reject_percent))
                              .to_node(cluster.require_node(options.node))
                              .result()
                              .wait());
  std::vector<std::string> effects;
  if (micros > 0) effects.push_back(format_duration(options.delay) + " delay");
  if (options.fail_percent > 0)
    effects.push_back(std::to_string(options.fail_percent) + " % of requests fail");
  if (options.reject_percent > 0)
    effects.push_back(std::to_string(options.reject_percent) + " % of requests are rejected");
  print_outcome(common,
                options.service + " on " + options.node + ": " +
                    (effects.empty() ? "no fault active" : join_strings(effects)),
                json::object({{"node", options.node},
                              {"service", options.service},
                              {"delayMicros", micros},
                              {"failPercent", options.fail_percent},
                              {"rejectPercent", options.reject_percent}}));
}

}  // namespace

void add_fault_command(command_line& cli) {
  const auto options = std::make_shared<fault_options>();
  auto* command =
      cli.add_command("fault", "Inject or clear latency, errors or packet loss on a node",
                      "  # Delay every response of a service, as if its handlers slept\n"
                      "  troupe fault cart-2 shop.Cart --delay 50ms\n\n"
                      "  # Reject 20% of requests without executing them, so that callers retry elsewhere\n"
                      "  troupe fault cart-2 shop.Cart --reject 20\n\n"
                      "  # Fail 20% of requests with an error, as if they had been executed\n"
                      "  troupe fault cart-2 shop.Cart --fail 20\n\n"
                      "  # Clear the fault of the service\n"
                      "  troupe fault cart-2 shop.Cart\n\n"
                      "  # Degrade the network from web-1 to cart-2\n"
                      "  troupe fault cart-2 --drop 20 --delay 50ms --from web-1\n\n"
                      "  # Drop all traffic from other members to cart-2\n"
                      "  troupe fault cart-2 --drop 100\n",
                      [&common = cli.common, options] { inject_fault(common, *options); });
  command->add_option("NODE,--node", options->node, "node to inject the fault into (see troupe members)")
      ->required();
  auto* const service = command->add_option(
      "SERVICE", options->service,
      "service to inject the fault into; if omitted, the fault affects the node's network");
  add_duration_option(
      command, "--delay", options->delay,
      "delay for each response of SERVICE or, without SERVICE, for the node's inbound traffic (at most 1m)");
  command
      ->add_option("--reject", options->reject_percent,
                   "percentage of requests to reject without executing them")
      ->check(CLI::Range(0, 100))
      ->type_name("PERCENT")
      ->needs(service);
  command->add_option("--fail", options->fail_percent, "percentage of requests to fail with an error")
      ->check(CLI::Range(0, 100))
      ->type_name("PERCENT")
      ->needs(service);
  command
      ->add_option("--drop", options->drop_percent,
                   "percentage of inbound packets to drop; 100 drops them all")
      ->check(CLI::Range(0, 100))
      ->type_name("PERCENT")
      ->excludes(service);
  command
      ->add_option("--from", options->from,
                   "affect only traffic from these members, such as web-1 or 'web-*' (default: all)")
      ->type_name("NODE")
      ->excludes(service);
}

}  // namespace troupe::command
