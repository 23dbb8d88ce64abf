// `troupe drain` starts the graceful shutdown of a node. Unlike `troupe leave`, it does not wait.
#include <memory>
#include <nlohmann/json.hpp>

#include "../connection.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

void run_drain(const common_options& common, const std::string& node, const std::string& reason) {
  connection cluster(common);
  (void)response_or_throw(cluster.admin().drain(reason).to_node(cluster.require_node(node)).wait());
  print_outcome(common, node + " is draining and will then exit",
                json::object({{"node", node}, {"draining", true}}));
}

}  // namespace

void add_drain_command(command_line& cli) {
  const auto node = std::make_shared<std::string>();
  const auto reason = std::make_shared<std::string>("troupe drain");
  auto* command =
      cli.add_command("drain", "Make a node finish its in-flight requests, leave the cluster and exit",
                      "  troupe drain cart-2\n  troupe drain cart-2 --reason 'new kernel'\n",
                      [&common = cli.common, node, reason] { run_drain(common, *node, *reason); });
  command->add_option("NODE,--node", *node, "node to drain (see troupe members)")->required();
  command->add_option("--reason", *reason, "reason to write to the node's log")->type_name("TEXT");
}

}  // namespace troupe::command
