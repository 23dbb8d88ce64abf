// `troupe actor inspect` prints the last saved state of a virtual actor.
#include <cstdio>

#include "../actor_commands.hpp"
#include "../connection.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

void show_actor_state(const common_options& common, const actor_args& args) {
  const connection cluster(common);
  // Any replica can read the state from the store.
  const auto replica = cluster.actor_hosts(args.service).front().id.node;
  const auto reply =
      response_or_throw(cluster.actor_admin().inspect(args.service, args.key).to_node(replica).wait());
  std::puts(escape_json_control_characters(wire::view_of(reply->getJson())).c_str());
}

}  // namespace

void add_actor_inspect_command(command_line& cli) {
  add_single_actor_command(cli, "inspect", "Print the saved state of a virtual actor as JSON",
                           show_actor_state);
}

}  // namespace troupe::command
