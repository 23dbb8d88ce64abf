// drain: lets a node finish what it has, and end.
#include <memory>
#include <nlohmann/json.hpp>

#include "../connection.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

void drain(const common_options& common, const std::string& node, const std::string& why) {
  connection to(common);
  (void)need(to.admin().drain(why).to_node(to.require(node)).wait());
  print_outcome(common, node + " drains, and ends", json::object({{"node", node}, {"draining", true}}));
}

}  // namespace

void add_drain_command(command_line& to) {
  const auto node = std::make_shared<std::string>();
  const auto why = std::make_shared<std::string>("troupe drain");
  auto* command = to.add_command("drain", "Lets a node finish what it has, take nothing new, leave and end.",
                                 "  troupe drain cart-2\n  troupe drain cart-2 --reason 'new kernel'\n",
                                 [&common = to.common, node, why] { drain(common, *node, *why); });
  command->add_option("NODE,--node", *node, "as troupe members shows it")->required();
  command->add_option("--reason", *why, "for the node's log")->type_name("TEXT");
}

}  // namespace troupe::command
