// `troupe actor` groups the commands for virtual actors. This file has those that list the keys, reminders
// and messages of a service, and those that change actors or retry their dead letters.
#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <thread>

#include "../actor_commands.hpp"
#include "../admin_json.hpp"
#include "../command_line.hpp"
#include "../connection.hpp"
#include "../eventually.hpp"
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

/// Returns the name of the node that owns an actor. Throws `command_error` if it has none.
std::string locate_owner(const connection& cluster, const std::string& service, const std::string& key) {
  const auto location =
      response_or_throw(first_success(cluster.actor_hosts(service), [&](const auto& replica) {
        return cluster.actor_admin().locate(service, key).to_node(replica.id.node);
      }));
  auto owner = wire::text_of(location->getActor().getOwner());
  if (owner.empty())
    throw command_error(exit_failed, service + " '" + key + "' has no owner yet; try again in a few seconds");
  return owner;
}

/// Sends `make_call(admin_stub)` to the actor's owner, and reports `outcome` if it succeeds.
template <class MakeCall>
void call_actor_owner(const common_options& common, const actor_command_options& options,
                      const std::string& outcome, MakeCall make_call) {
  const connection cluster(common);
  const auto name = options.service + " '" + options.key + "'";
  std::string owner;
  // During a handoff, the actor can move after it has been located.
  for (int retries_left = 50;; --retries_left) {
    owner = locate_owner(cluster, options.service, options.key);
    auto reply = make_call(cluster.actor_admin()).to_node(cluster.require_node(owner)).result().wait();
    if (reply || retries_left == 0 || !reply.error().message.starts_with("the command did not run")) {
      (void)response_or_throw(std::move(reply));
      break;
    }
    std::this_thread::sleep_for(100ms);
  }
  print_outcome(common, name + ": " + outcome,
                json::object({{"service", options.service}, {"key", options.key}, {"owner", owner}}));
}

// --- Retrying all dead letters -------------------------------------------------------------------------

struct dead_letter {
  std::string reminder;
  std::uint64_t message = 0, sequence = 0;
  bool has_committed = false;
};

/// Returns the dead letters by actor key. Those of one sender are in the order in which it sent them.
std::map<std::string, std::vector<dead_letter>> read_dead_letters(const connection& cluster,
                                                                  const actor_command_options& options) {
  const auto replica = cluster.actor_hosts(options.service).front().id.node;
  std::map<std::string, std::vector<dead_letter>> letters;
  std::string cursor;
  do {
    const auto page = response_or_throw(
        cluster.actor_admin()
            .listPending(options.service, options.key, !options.has_key, true, wire::data_of(cursor))
            .to_node(replica)
            .result()
            .wait());
    for (const auto item : page->getItems())
      letters[wire::text_of(item.getKey())].push_back(
          {wire::text_of(item.getReminder()), item.getMessage(), item.getSequence(), item.getCommitted()});
    cursor = wire::bytes_of(page->getCursor());
  } while (!cursor.empty());
  for (auto& entry : letters) std::ranges::stable_sort(entry.second, {}, &dead_letter::sequence);
  return letters;
}

/// Returns how many of one actor's dead letters were retried, and warns about the others.
std::size_t retry_letters_of(const connection& cluster, const std::string& service, const std::string& key,
                             const std::vector<dead_letter>& letters) {
  const auto warn = [&](const std::string& problem) {
    print_warning(escape_control_characters(service + " '" + key + "': " + problem));
  };
  std::size_t retried = 0;
  try {
    auto owner = cluster.require_node(locate_owner(cluster, service, key));
    const auto retry = [&](const auto& letter) {
      return cluster.actor_admin()
          .retryPending(service, key, letter.reminder, letter.message)
          .to_node(owner)
          .result()
          .wait();
    };
    for (const auto& letter : letters) {
      if (letter.has_committed) {
        warn("skipped message " + std::to_string(letter.message) +
             ", because its handler has committed changes; check the actor's state, and retry it with "
             "--message");
        continue;
      }
      auto reply = retry(letter);
      // Actors move while replicas start, as they just have if a release has repaired the cause.
      if (!reply && reply.error().code == code::unavailable)
        eventually(3s, [&] {
          owner = cluster.require_node(locate_owner(cluster, service, key));
          reply = retry(letter);
          return reply || reply.error().code != code::unavailable;
        });
      if (reply) {
        ++retried;
        continue;
      }
      warn(reply.error().message);
      // The actor is unreachable or hangs. Going on could reorder its messages, and wait for a timeout for
      // each.
      if (reply.error().code == code::unavailable || reply.error().code == code::deadline_exceeded) break;
    }
  } catch (const command_error& failure) {
    warn(failure.cause() ? failure.cause()->message : failure.what());
  }
  return retried;
}

/// Lists all dead letters before it retries any, so that each is retried once even if it dies again.
void retry_dead_letters(const common_options& common, const actor_command_options& options) {
  const connection cluster(common);
  std::size_t total = 0, retried = 0;
  for (const auto& [key, letters] : read_dead_letters(cluster, options)) {
    total += letters.size();
    retried += retry_letters_of(cluster, options.service, key, letters);
  }
  print_outcome(
      common,
      options.service + ": retry scheduled for " + std::to_string(retried) + " of " + std::to_string(total) +
          " dead letters",
      json::object({{"service", options.service}, {"retried", retried}, {"failed", total - retried}}));
  if (retried < total)
    throw command_error(
        exit_failed, "could not retry " + std::to_string(total - retried) + " of " + std::to_string(total) +
                         " dead letters; fix the causes in the warnings, and run the command again");
}

// --- The command line ----------------------------------------------------------------------------------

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
                          if (options->dead_only) return retry_dead_letters(common, *options);
                          call_actor_owner(common, *options, outcome, make_call);
                        });
    command->add_option("SERVICE", options->service, "name of a virtual actor service")->required();
    command->add_option("KEY", options->key, "actor key, as for troupe actor locate")->required();
    return command;
  };
  using admin_stub = const client<admin::ActorAdmin>&;
  auto* retry =
      add("retry", "Retry a reminder or message now, or all dead letters",
          " --message 1798365600000000\n  troupe actor retry bank.Account --dead", "retry scheduled",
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
    command->parse_complete_callback([reminder_flag, message_flag, options, is_retry = command == retry] {
      if (options->dead_only) return;
      if (reminder_flag->empty() && message_flag->empty())
        throw CLI::RequiredError(is_retry ? "--reminder, --message or --dead" : "--reminder or --message");
      if (is_retry && !options->has_key) throw CLI::RequiredError("KEY");
    });
  }
  retry->get_option("KEY")->required(false)->each([options](const std::string&) { options->has_key = true; });
  retry
      ->add_flag("--dead", options->dead_only,
                 "retry all dead letters of the actor, or of all actors if KEY is omitted")
      ->excludes("--reminder", "--message");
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
