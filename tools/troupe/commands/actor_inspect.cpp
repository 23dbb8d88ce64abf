// `troupe actor inspect` prints the last saved state of a virtual actor, or one of its collections.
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
  const auto reply = response_or_throw(
      cluster.actor_admin().inspect(args.service, args.key).to_node(replica).result().wait());
  std::puts(escape_json_control_characters(wire::view_of(reply->getJson())).c_str());
}

void show_collection(const common_options& common, const actor_args& args, const std::string& collection) {
  const connection cluster(common);
  const auto replica = cluster.actor_hosts(args.service).front().id.node;
  std::string cursor;
  do {
    const auto page = response_or_throw(cluster.actor_admin()
                                            .listItems(args.service, args.key, collection, cursor)
                                            .to_node(replica)
                                            .result()
                                            .wait());
    for (const auto item : page->getItems())
      std::puts(escape_json_control_characters(wire::view_of(item)).c_str());
    cursor = wire::bytes_of(page->getCursor());
  } while (!cursor.empty());
}

}  // namespace

void add_actor_inspect_command(command_line& cli) {
  const auto collection = std::make_shared<std::string>();
  const auto run = [collection](const common_options& common, const actor_args& args) {
    collection->empty() ? show_actor_state(common, args) : show_collection(common, args, *collection);
  };
  add_single_actor_command(cli, "inspect", "Print the saved state of a virtual actor as JSON", run)
      ->add_option("COLLECTION", *collection, "print all items of this map or log instead, one on each line");
}

}  // namespace troupe::command
