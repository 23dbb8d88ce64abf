// fault: makes a service of a node slow or failing, or the ways to that node bad.
#include <memory>
#include <nlohmann/json.hpp>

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
  int refuse_percent = 0;
  std::string from = "*";
  int drop_percent = 0;
};

/// The others may hold it for dead, by the very fault that is to end.
common_options straight_to(const std::string& node, common_options common) {
  for (const auto& each : connection(common).members())
    if (each.name == node) common.address = to_string(each.address);
  return common;
}

void fault_links(const common_options& common, const fault_options& wanted) {
  connection to(straight_to(wanted.node, common));
  const auto told = need(
      to.admin()
          .networkFault(wanted.from, to_micros(wanted.delay), static_cast<std::uint8_t>(wanted.drop_percent))
          .to_node(to.require(wanted.node))
          .wait());
  std::vector<std::string> from, what;
  for (const auto each : told->getMembers()) from.emplace_back(each.cStr());
  if (wanted.delay > 0s) what.push_back(format_duration(wanted.delay) + " slower");
  if (wanted.drop_percent > 0) what.push_back(std::to_string(wanted.drop_percent) + " % are lost");
  print_outcome(common,
                "to " + wanted.node + " from " +
                    (from.empty() ? wanted.from + ": no fault" : joined(from) + ": " + joined(what)),
                json::object({{"node", wanted.node},
                              {"from", from},
                              {"delayMicros", to_micros(wanted.delay)},
                              {"dropPercent", wanted.drop_percent}}));
}

void fault(const common_options& common, const fault_options& wanted) {
  if (wanted.delay > std::chrono::minutes(1)) throw stopped(usage_error, "--delay is at most 1m");
  if (wanted.service.empty()) return fault_links(common, wanted);
  connection to(common);
  (void)to.serving(wanted.service);  // else the end, with what there is
  const auto micros = std::chrono::duration_cast<std::chrono::microseconds>(wanted.delay).count();
  (void)need(to.admin()
                 .fault(wanted.service, static_cast<std::uint64_t>(micros),
                        static_cast<std::uint8_t>(wanted.fail_percent),
                        static_cast<std::uint8_t>(wanted.refuse_percent))
                 .to_node(to.require(wanted.node))
                 .wait());
  std::vector<std::string> what;
  if (micros > 0) what.push_back(format_duration(wanted.delay) + " slower");
  if (wanted.fail_percent > 0) what.push_back(std::to_string(wanted.fail_percent) + " % fail");
  if (wanted.refuse_percent > 0) what.push_back(std::to_string(wanted.refuse_percent) + " % are refused");
  print_outcome(common,
                wanted.service + " on " + wanted.node + ": " + (what.empty() ? "no fault" : joined(what)),
                json::object({{"node", wanted.node},
                              {"service", wanted.service},
                              {"delayMicros", micros},
                              {"failPercent", wanted.fail_percent},
                              {"rejectPercent", wanted.refuse_percent}}));
}

}  // namespace

void add_fault_command(command_line& to) {
  const auto faulty = std::make_shared<fault_options>();
  auto* command = to.add_command(
      "fault", "Makes a service, or the ways to a node, slow or failing; without options it ends that.",
      "  troupe fault cart-2 shop.Cart --delay 50ms\n"
      "  troupe fault cart-2 shop.Cart --reject 20    unexecuted: callers go elsewhere\n"
      "  troupe fault cart-2 shop.Cart --fail 20      executed, with an error\n"
      "  troupe fault cart-2 shop.Cart               well again\n"
      "  troupe fault cart-2 --drop 20 --delay 50ms --from web-1\n"
      "  troupe fault cart-2 --drop 100               it hears no member any more\n",
      [&common = to.common, faulty] { fault(common, *faulty); });
  command->add_option("NODE,--node", faulty->node, "as troupe members shows it")->required();
  auto* const service = command->add_option("SERVICE", faulty->service,
                                            "as troupe services shows it; none: the ways to the node");
  add_duration(command, "--delay", faulty->delay, "added to every answer, or all that comes, at most 1m");
  command->add_option("--reject", faulty->refuse_percent, "how many of 100 requests are sent away unexecuted")
      ->check(CLI::Range(0, 100))
      ->type_name("PERCENT")
      ->needs(service);
  command->add_option("--fail", faulty->fail_percent, "how many of 100 requests are answered with an error")
      ->check(CLI::Range(0, 100))
      ->type_name("PERCENT")
      ->needs(service);
  command->add_option("--drop", faulty->drop_percent, "how many of 100 packets are lost; 100 cuts the way")
      ->check(CLI::Range(0, 100))
      ->type_name("PERCENT")
      ->excludes(service);
  command->add_option("--from", faulty->from, "the members whose way it is: web-1, 'web-*'; all unless said")
      ->type_name("NODE")
      ->excludes(service);
}

}  // namespace troupe::command
