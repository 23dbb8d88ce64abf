// can-i: whether somebody may call a method, and by which rule, without calling it.
#include <memory>
#include <nlohmann/json.hpp>

#include <troupe/base/principal.hpp>

#include "../connection.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct can_options {
  std::string who, method;
};

void can(const common_options& common, const can_options& wanted) {
  const auto dot = wanted.method.rfind('.');
  if (dot == std::string::npos || dot == 0)
    throw stopped(usage_error,
                  "'" + wanted.method + "' is no method: say SERVICE.METHOD, as in shop.Cart.get");
  const auto service = wanted.method.substr(0, dot);
  const auto who = wanted.who.find(':') == std::string::npos && wanted.who != principal_kind::anonymous
                       ? "node:" + wanted.who
                       : wanted.who;
  if (const auto kind = who.substr(0, who.find(':'));
      kind != principal_kind::node && kind != principal_kind::client &&
      kind != principal_kind::human_operator && who != principal_kind::anonymous)
    throw stopped(
        usage_error,
        "'" + who + "' is not a principal; write node:NAME, client:NAME, operator:NAME or anonymous");
  const connection to(common);
  // All replicas should have the same rules; each that has not is worth a line.
  bool allowed = true;
  bool answered = false;
  std::optional<call_error> silent;
  json nodes = json::array();
  table shown({{"NODE"}, {"ANSWER"}, {"WHY"}});
  for (const auto& one : to.serving(service)) {
    const auto told = to.admin()
                          .mayCall(who, service, wanted.method.substr(dot + 1))
                          .to_node(one.id.node)
                          .timeout(ask_within)
                          .wait();
    if (!told) {
      silent = told.error();
      shown.add({one.name, cell("?", colour::yellow), silent->message});
      nodes.push_back(json::object({{"node", one.name}, {"allowed", nullptr}, {"reason", silent->message}}));
      continue;
    }
    answered = true;
    allowed = allowed && told->getAllowed();
    const auto why = wire::text_of(told->getReason());
    shown.add({one.name, told->getAllowed() ? cell("yes", colour::green) : cell("no", colour::red), why});
    nodes.push_back(json::object({{"node", one.name}, {"allowed", told->getAllowed()}, {"reason", why}}));
  }
  allowed = allowed && answered;
  if (common.format == format::json)
    print_json(json::object(
        {{"principal", who}, {"method", wanted.method}, {"allowed", allowed}, {"nodes", std::move(nodes)}}));
  else
    shown.print();
  if (silent && !answered) throw stopped(exit_code_of(*silent), silent->explain());
  if (!allowed) throw stopped(failed, who + " may not call " + wanted.method);
}

}  // namespace

void add_can_i_command(command_line& to) {
  const auto wanted = std::make_shared<can_options>();
  auto* command = to.add_command(
      "can-i", "Says whether PRINCIPAL may call a method, and by which rule, without calling it.",
      "  troupe can-i cart-1 shop.Payment.charge\n"
      "  troupe can-i operator:ann troupe.Admin.drain\n",
      [&common = to.common, wanted] { can(common, *wanted); });
  command->add_option("PRINCIPAL", wanted->who, "a node's name, KIND:NAME as in client:web, or anonymous")
      ->required();
  command->add_option("METHOD", wanted->method, "SERVICE.METHOD")->required();
}

}  // namespace troupe::command
