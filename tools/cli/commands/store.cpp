// `troupe store` checks, dumps, backs up, restores or copies a virtual actor store. It reads the database
// directly and does not need a running cluster.
#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include <kj/encoding.h>

#include <troupe/virtual_actors/storage/store.hpp>

#include "../output.hpp"
#include "../store_copy.hpp"
#include "base/format_bytes.hpp"
#include "node/ask_actor.hpp"
#include "virtual_actors/actor_record.hpp"
#include "virtual_actors/records.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using virtual_actors::actor_record;

constexpr const char* store_argument_help = "path to an SQLite database, or postgresql://HOST/DATABASE";

void for_each_row(const std::string& location, const std::function<void(const storage::row&)>& visit) {
  const auto store = value_or_throw(storage::open(location, storage::if_missing::fail));
  for (storage::scan_range next;;) {
    const auto page = value_or_throw(
        ask_actor<result<std::vector<storage::row>>>([&](auto callback) { store->scan(next, callback); }));
    if (page.empty()) return;
    for (const auto& row : page) visit(row);
    next.after = page.back();
  }
}

bool is_shard_directory(const storage::row& row) {
  return row.service.ends_with(virtual_actors::directory_suffix);
}

result<void> check_row(const storage::row& row) {
  if (is_shard_directory(row)) {
    const auto decoded = virtual_actors::parse_directory(row.bytes);
    return decoded ? result<void>() : decoded.error();
  }
  if (virtual_actors::is_internal_service(row.service)) return {};
  const auto decoded = actor_record::parse(row.bytes);
  if (!decoded) return decoded.error();
  if ((row.due == decoded->next_due() || (row.due == 0 && decoded->is_empty())) &&
      row.shard < sharding::shard_count)
    return {};
  return error{code::data_loss,
               "the 'due' column does not match the actor's next reminder or message, or the 'shard' column "
               "is out of range"};
}

void check_store(const common_options& common, const std::string& location) {
  struct service_totals {
    std::uint64_t actors = 0, bytes = 0, with_reminders = 0;
  };
  std::map<std::string, service_totals> services;
  std::uint64_t damaged_rows = 0;
  for_each_row(location, [&](const storage::row& row) {
    if (const auto status = check_row(row); !status) {
      ++damaged_rows;
      std::fprintf(
          stderr, "troupe: %s\n",
          escape_control_characters(row.service + " '" + row.key + "': " + status.error().message).c_str());
    }
    if (virtual_actors::is_internal_service(row.service)) return;
    auto& totals = services[row.service];
    ++totals.actors;
    totals.bytes += row.bytes.size();
    totals.with_reminders += row.due != 0;
  });
  json services_json = json::array();
  table output(
      {{"SERVICE"}, {"ACTORS", align::right}, {"SIZE", align::right}, {"WITH REMINDERS", align::right}});
  for (const auto& [name, totals] : services) {
    output.add_row({name, std::to_string(totals.actors), format_bytes(totals.bytes),
                    std::to_string(totals.with_reminders)});
    services_json.push_back(json::object({{"service", name},
                                          {"actors", totals.actors},
                                          {"bytes", totals.bytes},
                                          {"withReminders", totals.with_reminders}}));
  }
  common.format == format::json
      ? print_json(json::object({{"services", services_json}, {"damaged", damaged_rows}}))
      : output.print();
  if (damaged_rows > 0)
    throw command_error(
        exit_failed, "damaged rows found: " + std::to_string(damaged_rows) + "; restore them from a backup");
}

std::string encode_state(const actor_record& actor) {
  const auto words = actor.state.get().getAs<capnp::AnyStruct>().canonicalize();
  return kj::encodeBase64(words.asBytes()).cStr();
}

json with_retry_state(json item, const virtual_actors::retry_state& retry) {
  item.update(json::object({{"attempts", retry.attempts},
                            {"notBefore", retry.not_before},
                            {"dead", retry.is_dead},
                            {"lastError", retry.last_error}}));
  return item;
}

void dump_pending_work(json& line, const actor_record& actor) {
  for (const auto& [name, reminder] : actor.reminders.by_name)
    line["reminders"][name] = with_retry_state(
        json::object({{"due", reminder.due},
                      {"period", reminder.period},
                      {"payload", kj::encodeBase64(wire::data_of(reminder.payload)).cStr()}}),
        reminder.retry);
  for (const auto& message : actor.outbox.messages)
    line["messages"].push_back(
        with_retry_state(json::object({{"id", message.id},
                                       {"service", wire::text_of(message.target().getService())},
                                       {"method", wire::text_of(message.target().getMethod())},
                                       {"due", message.due},
                                       {"sequence", message.sequence},
                                       {"expiresAt", message.expires_at}}),
                         message.retry));
}

void dump_row(const storage::row& row) {
  if (virtual_actors::is_internal_service(row.service)) return;
  json line = json::object({{"service", row.service}, {"key", row.key}, {"version", row.version}});
  if (std::any_of(row.key.begin(), row.key.end(),
                  [](unsigned char byte) { return byte >= 0x80; }))  // The key may not be valid UTF-8.
    line["keyBase64"] = kj::encodeBase64(kj::arrayPtr(row.key.data(), row.key.size()).asBytes()).cStr();
  if (const auto decoded = actor_record::parse(row.bytes)) {
    line["savedAt"] = decoded->saved_at;
    if (decoded->expires_at != 0) line["expiresAt"] = decoded->expires_at;
    dump_pending_work(line, *decoded);
    if (decoded->state) line["state"] = encode_state(*decoded);
  } else {
    line["error"] = decoded.error().message;
  }
  std::puts(format_json(line, layout::one_line).c_str());
}

void add_copy_commands(command_line& cli) {
  struct copy_args {
    std::string from, to;
    copy_options options;
  };
  const auto args = std::make_shared<copy_args>();
  const auto report = [&common = cli.common](const copy_totals& totals) {
    print_outcome(common, "copied " + std::to_string(totals.rows) + " rows, " + format_bytes(totals.bytes),
                  json::object({{"rows", totals.rows}, {"bytes", totals.bytes}}));
  };
  auto* backup =
      cli.add_command("backup", "Write a consistent snapshot to a file, even while nodes are running",
                      "  troupe store backup postgresql://db/bank bank.backup\n",
                      [args, report] { report(back_up_store(args->from, args->to)); });
  backup->add_option("STORE", args->from, store_argument_help)->required();
  backup->add_option("FILE", args->to, "the backup file, which must not exist")->required();
  auto* restore =
      cli.add_command("restore", "Replace the contents of a store with a backup",
                      "  troupe store restore bank.backup postgresql://db/bank --overwrite\n",
                      [args, report] { report(restore_store(args->from, args->to, args->options)); });
  restore->add_option("FILE", args->from, "the backup file")->required();
  restore->add_option("STORE", args->to, store_argument_help)->required();
  auto* copy = cli.add_command("copy", "Copy all actors to another store",
                               "  troupe store copy bank.db postgresql://db/bank\n",
                               [args, report] { report(copy_store(args->from, args->to, args->options)); });
  copy->add_option("FROM", args->from, store_argument_help)->required();
  copy->add_option("TO", args->to, store_argument_help)->required();
  for (auto* command : {restore, copy}) {
    command->add_flag("--overwrite", args->options.overwrite, "delete the actors that the target contains");
    command->add_flag("--force", args->options.force,
                      "write the target even if running nodes are using it, or the source has damaged rows");
  }
}

}  // namespace

void add_store_command(command_line& cli) {
  const auto location = std::make_shared<std::string>();
  auto* store =
      cli.app.add_subcommand("store", "Check, dump, back up, restore or copy a virtual actor store");
  store->require_subcommand(1);
  store->footer("Examples:\n  troupe store check bank.db\n  troupe store dump postgresql://db/bank\n");
  command_line store_cli{*store, cli.common, cli.action};
  for (auto* command :
       {store_cli.add_command("check", "Verify every row, count actors per service, and report damaged rows",
                              "  troupe store check bank.db\n",
                              [&common = cli.common, location] { check_store(common, *location); }),
        store_cli.add_command(
            "dump", "Print each actor as a line of JSON, with times in Unix microseconds",
            "  troupe store dump bank.db | jq -r 'select(.key == \"ann\").state' | base64 -d |\n"
            "    capnp convert flat:json bank.capnp AccountState\n",
            [location] { for_each_row(*location, dump_row); })})
    command->add_option("STORE", *location, store_argument_help)->required();
  add_copy_commands(store_cli);
}

}  // namespace troupe::command
