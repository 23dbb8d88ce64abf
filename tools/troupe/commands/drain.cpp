// `troupe drain` starts the graceful shutdown of a node. With --wait, it waits until the node has left.
#include <chrono>
#include <memory>
#include <nlohmann/json.hpp>

#include "../command_line.hpp"
#include "../connection.hpp"
#include "../eventually.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct drain_options {
  std::string node;
  std::string reason = "troupe drain";
  bool wait = false;
  duration timeout = std::chrono::seconds(15);
};

void start_drain(const common_options& common, const drain_options& options) {
  connection cluster(common);
  (void)response_or_throw(
      cluster.admin().drain(options.reason).to_node(cluster.require_node(options.node)).result().wait());
  print_outcome(common, options.node + " is draining and will then exit",
                json::object({{"node", options.node}, {"draining", true}}));
}

/// Drains the node, and waits until the other members have seen it leave.
void drain_and_wait(const common_options& common, const drain_options& options) {
  const auto& node = options.node;
  connection cluster(common);
  const auto id = cluster.require_node(node);
  auto pending = cluster.live_members();
  std::erase_if(pending, [&](const auto& member) {
    return member.id.node == id || member.state != membership::state::alive;
  });
  const auto start_time = std::chrono::steady_clock::now();
  (void)response_or_throw(cluster.admin().drain(options.reason).to_node(id).result().wait());
  // Poll the other members, and drop each from `pending` once it has seen the node leave.
  const auto all_acknowledged = [&] {
    std::erase_if(pending, [&](const auto& member) {
      const auto reply =
          cluster.admin().members().to_node(member.id.node).timeout(admin_call_timeout).result().wait();
      if (!reply) return false;
      for (const auto peer : reply->getMembers())
        if (peer.getId() == id.value) return peer.getState() == "left";
      return true;  // This member has already removed the node from its table.
    });
    return pending.empty();
  };
  const auto peer_count = pending.size();
  if (!eventually(options.timeout, all_acknowledged))
    throw command_error(exit_failed, node + " is draining, but " + std::to_string(pending.size()) + " of " +
                                         std::to_string(peer_count) + " members, including " +
                                         pending.front().name + ", did not see it leave within " +
                                         format_duration(options.timeout));
  const auto elapsed = std::chrono::steady_clock::now() - start_time;
  print_outcome(common,
                node + " has left; confirmed by " + std::to_string(peer_count) +
                    (peer_count == 1 ? " member" : " members") + " after " + format_duration(elapsed),
                json::object({{"node", node},
                              {"left", true},
                              {"acknowledgements", peer_count},
                              {"elapsedMicros", to_micros(elapsed)}}));
}

}  // namespace

void add_drain_command(command_line& cli) {
  const auto options = std::make_shared<drain_options>();
  auto* command =
      cli.add_command("drain", "Make a node finish its in-flight requests, leave the cluster and exit",
                      "  troupe drain cart-2\n  troupe drain cart-2 --wait --reason 'new kernel'\n",
                      [&common = cli.common, options] {
                        options->wait ? drain_and_wait(common, *options) : start_drain(common, *options);
                      });
  command->add_option("NODE,--node", options->node, "node to drain (see troupe members)")->required();
  command->add_option("--reason", options->reason, "reason to write to the node's log")->type_name("TEXT");
  auto* const wait_flag =
      command->add_flag("--wait", options->wait, "wait until all members have seen the node leave");
  add_duration_option(command, "--timeout", options->timeout, "time to wait for the members (default: 15s)")
      ->needs(wait_flag);
}

}  // namespace troupe::command
