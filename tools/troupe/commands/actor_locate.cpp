// `troupe actor locate` shows which node owns a virtual actor, and a summary of the actor's saved state.
#include <nlohmann/json.hpp>

#include "../actor_commands.hpp"
#include "../admin_json.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "base/format_bytes.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

void locate_actor(const common_options& common, const actor_args& args) {
  const connection cluster(common);
  const auto replicas = cluster.actor_hosts(args.service);
  const auto query = [&](const membership::member& replica) {
    return cluster.actor_admin().locate(args.service, args.key).to_node(replica.id.node);
  };
  auto reply = response_or_throw(first_success(replicas, query));
  // Any replica knows which node owns the actor, but only that owner knows whether the actor is active (in
  // memory), so repeat the query there.
  bool is_from_owner = false;
  for (const auto& replica : replicas)
    if (replica.name == wire::view_of(reply->getActor().getOwner()))
      if (auto owner_reply = query(replica).timeout(admin_call_timeout).result().wait())
        reply = std::move(owner_reply), is_from_owner = true;
  const auto location = reply->getActor();
  if (common.format == format::json) return print_json(to_json(location));
  const auto or_dash = [](capnp::Text::Reader name) { return name.size() > 0 ? wire::text_of(name) : "-"; };
  table output({{"OWNER"}, {"SINCE"}, {"PREVIOUS OWNER"}, {"ACTIVE"}, {"VERSION"}, {"SIZE"}, {"LAST SAVE"}});
  output.add_row(
      {or_dash(location.getOwner()), format_micros(location.getSinceMicros()),
       or_dash(location.getPreviousOwner()),
       is_from_owner ? cell(location.getLive() ? "yes" : "no") : cell("no response", color::yellow),
       std::to_string(location.getVersion()), format_bytes(location.getBytes()),
       location.getVersion() == 0        ? "never"
       : location.getDamage().size() > 0 ? "-"
                                         : format_micros(location.getSavedAgoMicros()) + " ago"});
  output.print();
  if (is_from_owner && location.getError().size() > 0)
    print_line("the owner cannot serve this actor: " + wire::text_of(location.getError()));
  if (location.getDamage().size() > 0)
    print_line("the actor cannot be loaded: " + wire::text_of(location.getDamage()));
  if (location.getBusyMicros() > 0)
    print_line("the actor's current handler or hook started " + format_micros(location.getBusyMicros()) +
               " ago; queued calls: " + std::to_string(location.getQueuedCalls()));
}

}  // namespace

void add_actor_locate_command(command_line& cli) {
  add_single_actor_command(cli, "locate", "Show which node owns a virtual actor and when it was last saved",
                           locate_actor);
}

}  // namespace troupe::command
