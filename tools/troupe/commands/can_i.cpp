// `troupe can-i` checks whether a principal is authorized to call a method, without calling it.
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include <troupe/principal.hpp>

#include "../command_line.hpp"
#include "../connection.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct can_i_options {
  std::string principal_name, method;
};

/// Returns `text` as a principal or a claim. A bare name stands for a node.
std::string parse_caller(const std::string& text) {
  if (text == principal_kind::anonymous) return text;
  if (text.find(':') == std::string::npos) return "node:" + text;
  const auto kind = text.substr(0, text.find(':'));
  const bool is_claim = kind == "claim" && text.find('=') != std::string::npos;
  if (is_claim || kind == principal_kind::node || kind == principal_kind::client ||
      kind == principal_kind::human_operator || kind == principal_kind::user)
    return text;
  throw command_error(exit_usage,
                      "'" + text +
                          "' is not a valid principal; expected node:NAME, client:NAME, operator:NAME, "
                          "user:SUBJECT, claim:NAME=VALUE or anonymous");
}

/// Warns if the serving versions have different access rules, or if their schemas differ, as on exposure.
void warn_if_versions_differ(const connection& cluster, const std::string& service) {
  const auto serving = cluster.serving_versions(service);
  const auto differ_in = [&](auto part) {
    return std::ranges::any_of(
        serving, [&](const auto& version) { return version.id.*part != serving.front().id.*part; });
  };
  if (differ_in(&versions::version_id::access_rules))
    print_warning("the access rules of " + service + " differ, so newer versions also enforce those of " +
                  serving.front().describe());
  if (differ_in(&versions::version_id::schema_digest)) (void)cluster.describe(service);
}

void check_authorization(const common_options& common, const can_i_options& options) {
  const auto dot = options.method.find_last_of("./");
  if (dot == std::string::npos || dot == 0)
    throw command_error(exit_usage,
                        "'" + options.method +
                            "' is not a valid method name; expected SERVICE.METHOD, such as shop.Cart.get");
  const auto service = options.method.substr(0, dot);
  const auto principal_name = parse_caller(options.principal_name);
  const connection cluster(common);
  // Query every replica, because their authorization rules may differ. The call counts as allowed only if
  // every replica that responds allows it.
  bool allowed = true;
  bool any_responded = false;
  std::optional<call_error> last_error;
  json nodes = json::array();
  table output({{"NODE"}, {"ALLOWED"}, {"REASON"}});
  for (const auto& replica : cluster.members_serving(service)) {
    const auto reply = cluster.admin()
                           .mayCall(principal_name, service, options.method.substr(dot + 1))
                           .to_node(replica.id.node)
                           .timeout(admin_call_timeout)
                           .result()
                           .wait();
    if (!reply) {
      last_error = reply.error();
      output.add_row({replica.name, cell("?", color::yellow), last_error->message});
      nodes.push_back(
          json::object({{"node", replica.name}, {"allowed", nullptr}, {"reason", last_error->message}}));
      continue;
    }
    any_responded = true;
    allowed = allowed && reply->getAllowed();
    const auto reason = wire::text_of(reply->getReason());
    output.add_row(
        {replica.name, reply->getAllowed() ? cell("yes", color::green) : cell("no", color::red), reason});
    nodes.push_back(
        json::object({{"node", replica.name}, {"allowed", reply->getAllowed()}, {"reason", reason}}));
  }
  allowed = allowed && any_responded;
  if (common.format == format::json)
    print_json(json::object({{"principal", principal_name},
                             {"method", options.method},
                             {"allowed", allowed},
                             {"nodes", std::move(nodes)}}));
  else
    output.print();
  if (last_error && !any_responded) throw command_error(exit_code_of(*last_error), last_error->explain());
  warn_if_versions_differ(cluster, service);
  if (!allowed)
    throw command_error(exit_failed, principal_name + " is not allowed to call " + options.method);
}

}  // namespace

void add_can_i_command(command_line& cli) {
  const auto options = std::make_shared<can_i_options>();
  auto* command =
      cli.add_command("can-i", "Check whether a principal may call a method, and show the rule that applies",
                      "  troupe can-i cart-1 shop.Payment.charge\n"
                      "  troupe can-i operator:ann troupe.Admin.drain\n",
                      [&common = cli.common, options] { check_authorization(common, *options); });
  command
      ->add_option("PRINCIPAL", options->principal_name,
                   "caller to check: a node name, KIND:NAME (such as client:web or user:ann), anonymous, "
                   "or claim:NAME=VALUE for an end user with that claim")
      ->required();
  command->add_option("METHOD", options->method, "method to check, as SERVICE.METHOD")->required();
}

}  // namespace troupe::command
