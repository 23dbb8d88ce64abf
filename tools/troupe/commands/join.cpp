// `troupe join` tells a running node to join the node at a given address. If the two nodes belong to separate
// clusters with the same name, those clusters merge.
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "../command_line.hpp"
#include "../connection.hpp"
#include "../eventually.hpp"
#include "../output.hpp"
#include "net/socket.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

std::size_t count_alive(admin::Admin::MembersResults::Reader reply) {
  const auto members = reply.getMembers();
  return static_cast<std::size_t>(std::count_if(
      members.begin(), members.end(), [](const auto member) { return member.getState() == "alive"; }));
}

void run_join(const common_options& common, const std::string& address, const std::string& node_name,
              duration timeout) {
  if (const auto parts = split_host_port(address); !parts)
    throw command_error(exit_usage, parts.error().message);
  const auto seed_addresses = value_or_throw(net::resolve(address), exit_failed);
  connection cluster(common);
  const auto joining_node = cluster.select_member(node_name);
  (void)response_or_throw(cluster.admin()
                              .join([&](auto params) { params.initSeeds(1).set(0, address.c_str()); })
                              .to_node(joining_node.id.node)
                              .result()
                              .wait());
  const auto is_seed_address = [&](capnp::Text::Reader candidate) {
    return std::any_of(seed_addresses.begin(), seed_addresses.end(), [&](const auto& seed_address) {
      return text_of(candidate) == to_string(seed_address);
    });
  };
  std::size_t alive = 0;
  const auto has_joined = [&] {
    const auto reply =
        cluster.admin().members().to_node(joining_node.id.node).timeout(admin_call_timeout).result().wait();
    if (!reply) return false;
    alive = count_alive(*reply);
    for (const auto member : reply->getMembers())
      if (member.getState() == "alive" && is_seed_address(member.getAddress())) return true;
    for (const auto seed : reply->getSeeds())
      if (is_seed_address(seed.getAddress()))
        throw command_error(exit_failed, joining_node.name + " failed to join: " + text_of(seed.getError()));
    return false;
  };
  if (!eventually(timeout, has_joined))
    throw command_error(exit_failed, joining_node.name + " did not reach a node at " + address + " within " +
                                         format_duration(timeout) +
                                         " and keeps trying in the background; check that the address is "
                                         "reachable and belongs to cluster '" +
                                         cluster.cluster_name() + "', and see the log of " +
                                         joining_node.name);
  print_outcome(
      common,
      joining_node.name + " has joined " + address + "; " + std::to_string(alive) + " members are alive",
      json::object({{"node", joining_node.name}, {"joined", address}, {"alive", alive}}));
}

}  // namespace

void add_join_command(command_line& cli) {
  struct join_options {
    std::string address, node_name;
    duration timeout = std::chrono::seconds(10);
  };
  const auto options = std::make_shared<join_options>();
  auto* command =
      cli.add_command("join", "Join a node to the node at ADDRESS, merging their clusters",
                      "  troupe join 10.0.0.7:7000\n  troupe join db.example:7000 --node cart-2\n",
                      [&common = cli.common, options] {
                        run_join(common, options->address, options->node_name, options->timeout);
                      });
  command->add_option("ADDRESS", options->address, "HOST:PORT of any node in a cluster with the same name")
      ->required();
  command->add_option("--node", options->node_name, "node that performs the join (default: any node)")
      ->type_name("NODE");
  add_duration_option(command, "--timeout", options->timeout,
                      "time to wait for the join to complete (default: 10s)");
}

}  // namespace troupe::command
