// `troupe leave` drains a node and waits until the other members have seen it leave.
#include <chrono>
#include <memory>
#include <nlohmann/json.hpp>

#include "../connection.hpp"
#include "../eventually.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using clock = std::chrono::steady_clock;

void run_leave(const common_options& common, const std::string& node, duration timeout) {
  connection cluster(common);
  const auto id = cluster.require_node(node);
  auto pending = cluster.live_members();
  std::erase_if(pending, [&](const auto& member) {
    return member.id.node == id || member.state != membership::state::alive;
  });
  const auto start_time = clock::now();
  (void)response_or_throw(cluster.admin().drain("troupe leave").to_node(id).wait());
  // Poll the other members, and drop each from `pending` once it has seen the node leave.
  const auto all_acknowledged = [&] {
    std::erase_if(pending, [&](const auto& member) {
      const auto reply = cluster.admin().members().to_node(member.id.node).timeout(admin_call_timeout).wait();
      if (!reply) return false;
      for (const auto peer : reply->getMembers())
        if (peer.getId() == id.value) return peer.getState() == "left";
      return true;  // This member has already removed the node from its table.
    });
    return pending.empty();
  };
  const auto peer_count = pending.size();
  if (!eventually(timeout, all_acknowledged))
    throw command_error(exit_failed, node + " is draining, but " + std::to_string(pending.size()) + " of " +
                                         std::to_string(peer_count) + " members, including " +
                                         pending.front().name + ", did not see it leave within " +
                                         format_duration(timeout));
  const auto elapsed = clock::now() - start_time;
  print_outcome(common,
                node + " has left; confirmed by " + std::to_string(peer_count) +
                    (peer_count == 1 ? " member" : " members") + " after " + format_duration(elapsed),
                json::object({{"node", node},
                              {"left", true},
                              {"acknowledgements", peer_count},
                              {"elapsedMicros",
                               std::chrono::duration_cast<std::chrono::microseconds>(elapsed).count()}}));
}

}  // namespace

void add_leave_command(command_line& cli) {
  struct leave_options {
    std::string node;
    duration timeout = std::chrono::seconds(15);
  };
  const auto options = std::make_shared<leave_options>();
  auto* command = cli.add_command(
      "leave", "Drain a node and wait until all members have seen it leave", "  troupe leave cart-2\n",
      [&common = cli.common, options] { run_leave(common, options->node, options->timeout); });
  command->add_option("NODE,--node", options->node, "node to remove (see troupe members)")->required();
  add_duration_option(command, "--timeout", options->timeout,
                      "time to wait for all members to confirm (default: 15s)");
}

}  // namespace troupe::command
