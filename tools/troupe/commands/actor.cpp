// `troupe actor` groups the commands for virtual actors. This file has those that list the keys, reminders
// and messages of a service, and those that change single actors.
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "../actor_commands.hpp"
#include "../admin_json.hpp"
#include "../command_line.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "../separate_programs.hpp"
#include "base/format_bytes.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct actor_command_options {
  std::string service, key;
  bool has_key = false;
  bool dead_only = false;
  std::size_t limit = 1000;
  std::string reminder;
  std::uint64_t message = 0;
};

/// Calls `make_call(cursor)` for each page, and returns up to `options.limit` elements of the list `field`.
template <class MakeCall>
json read_pages(const connection& cluster, const actor_command_options& options, const char* field,
                MakeCall make_call) {
  const auto replica = cluster.actor_hosts(options.service).front().id.node;  // any can read the store
  json elements = json::array();
  std::string cursor;
  do {
    const auto reply = response_or_throw(make_call(wire::data_of(cursor)).to_node(replica).result().wait());
    auto page = to_json(*reply);
    for (auto& element : page.at(field)) {
      if (elements.size() == options.limit && options.limit != 0) {
        std::fprintf(stderr, "troupe: showing only the first %zu; pass --limit 0 for all\n", options.limit);
        return elements;
      }
      elements.push_back(std::move(element));
    }
    cursor = wire::bytes_of(reply->getCursor());
  } while (!cursor.empty());
  return elements;
}

void list_actor_keys(const common_options& common, const actor_command_options& options) {
  const connection cluster(common);
  const json actors = read_pages(cluster, options, "actors", [&](capnp::Data::Reader cursor) {
    return cluster.actor_admin().listActors(options.service, cursor);
  });
  if (common.format == format::json) return print_json(actors);
  table output({{"KEY"}, {"SIZE", align::right}, {"LAST SAVE", align::right}, {"DAMAGE"}});
  for (const json& actor : actors) {
    const std::uint64_t age = actor.at("savedAgoMicros");
    output.add_row({actor.value("key", ""), format_bytes(actor.at("bytes")),
                    age > 0 ? format_micros(age) + " ago" : "-",
                    cell(actor.value("damage", ""), color::red)});
  }
  output.print();
}

void list_pending_items(const common_options& common, const actor_command_options& options) {
  const connection cluster(common);
  const json items = read_pages(cluster, options, "items", [&](capnp::Data::Reader cursor) {
    return cluster.actor_admin().listPending(options.service, options.key, !options.has_key,
                                             options.dead_only, cursor);
  });
  if (common.format == format::json) return print_json(items);
  table output({{"KEY"}, {"ITEM"}, {"NEXT ATTEMPT"}, {"ATTEMPTS", align::right}, {"LAST ERROR"}});
  for (const json& item : items) {
    const std::uint64_t message = item.at("message"), delay = item.at("dueInMicros");
    output.add_row({item.value("key", ""),
                    message != 0 ? "message " + std::to_string(message) + " to " + item.value("target", "") +
                                       " from " + item.value("sender", "")
                                 : "reminder " + item.value("reminder", ""),
                    item.value("dead", false) ? cell("dead letter", color::red)
                                              : cell(delay > 0 ? "in " + format_micros(delay) : "due"),
                    item.at("attempts").dump(), item.value("lastError", "")});
  }
  output.print();
}

/// Sends `make_call(admin_stub)` to the actor's owner, and reports `outcome` if it succeeds.
template <class MakeCall>
void call_actor_owner(const common_options& common, const actor_command_options& options,
                      const std::string& outcome, MakeCall make_call) {
  const connection cluster(common);
  const auto location =
      response_or_throw(first_success(cluster.actor_hosts(options.service), [&](const auto& replica) {
        return cluster.actor_admin().locate(options.service, options.key).to_node(replica.id.node);
      }));
  const auto owner = wire::text_of(location->getActor().getOwner());
  const auto name = options.service + " '" + options.key + "'";
  if (owner.empty()) throw command_error(exit_failed, name + " has no owner yet; try again in a few seconds");
  (void)response_or_throw(
      make_call(cluster.actor_admin()).to_node(cluster.require_node(owner)).result().wait());
  print_outcome(common, name + ": " + outcome,
                json::object({{"service", options.service}, {"key", options.key}, {"owner", owner}}));
}

void add_actor_list_commands(command_line& cli, const std::shared_ptr<actor_command_options>& options) {
  auto* keys =
      cli.add_command("keys", "List the actors that the store holds", "  troupe actor keys bank.Account\n",
                      [&common = cli.common, options] { list_actor_keys(common, *options); });
  auto* pending =
      cli.add_command("pending", "List reminders and undelivered messages",
                      "  troupe actor pending bank.Account ann\n  troupe actor pending bank.Account --dead\n",
                      [&common = cli.common, options] { list_pending_items(common, *options); });
  for (auto* command : {keys, pending}) {
    command->add_option("SERVICE", options->service, "name of a virtual actor service")->required();
    command->add_option("--limit", options->limit, "maximum number of lines, or 0 for all")
        ->capture_default_str();
  }
  pending->add_option("KEY", options->key, "actor key; all actors if omitted")
      ->each([options](const std::string&) { options->has_key = true; });
  pending->add_flag("--dead", options->dead_only, "list only dead letters");
}

void add_actor_change_commands(command_line& cli, const std::shared_ptr<actor_command_options>& options) {
  const auto add = [&](const std::string& name, const std::string& description, const std::string& flags,
                       const std::string& outcome, auto make_call) {
    auto* command =
        cli.add_command(name, description, "  troupe actor " + name + " bank.Account ann" + flags + "\n",
                        [&common = cli.common, options, outcome, make_call] {
                          call_actor_owner(common, *options, outcome, make_call);
                        });
    command->add_option("SERVICE", options->service, "name of a virtual actor service")->required();
    command->add_option("KEY", options->key, "actor key, as for troupe actor locate")->required();
    return command;
  };
  using admin_stub = const client<admin::ActorAdmin>&;
  auto* retry =
      add("retry", "Retry a reminder or message now", " --message 1798365600000000", "retry scheduled",
          [options](admin_stub stub) {
            return stub.retryPending(options->service, options->key, options->reminder, options->message);
          });
  auto* cancel =
      add("cancel", "Remove a reminder or an undelivered message", " --reminder interest", "cancelled",
          [options](admin_stub stub) {
            return stub.cancelPending(options->service, options->key, options->reminder, options->message);
          });
  for (auto* command : {retry, cancel}) {
    auto* reminder_flag = command->add_option("--reminder", options->reminder, "name of the reminder");
    auto* message_flag = command->add_option("--message", options->message, "id of the message");
    message_flag->check(CLI::PositiveNumber)->excludes(reminder_flag);
    command->parse_complete_callback([reminder_flag, message_flag] {
      if (reminder_flag->empty() && message_flag->empty())
        throw CLI::RequiredError("--reminder or --message");
    });
  }
  add("deactivate", "Remove an actor from memory", "", "deactivated",
      [options](admin_stub stub) { return stub.deactivateActor(options->service, options->key); });
  add("delete", "Delete an actor's state, collections, reminders and dead letters", "", "deleted",
      [options](admin_stub stub) { return stub.deleteActor(options->service, options->key); });
}

}  // namespace

void add_actor_command(command_line& cli) {
  auto* actor = cli.app.add_subcommand(
      "actor", "Inspect and manage virtual actors, their reminders, messages and store");
  actor->require_subcommand(1);
  actor->footer(
      "Examples:\n  troupe actor stats bank.Account\n  troupe actor inspect bank.Account ann\n"
      "  troupe actor pending bank.Account --dead\n  troupe actor store check bank.db\n");
  command_line actor_cli{*actor, cli.common, cli.action};
  const auto options = std::make_shared<actor_command_options>();
  add_actor_stats_command(actor_cli);
  add_actor_locate_command(actor_cli);
  add_actor_inspect_command(actor_cli);
  add_actor_list_commands(actor_cli, options);
  add_actor_change_commands(actor_cli, options);
  add_actor_store_command(actor_cli);
}

}  // namespace troupe::command
