// `troupe store` checks or dumps a virtual actor store. It reads the database directly and does not need a
// running cluster.
#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include <kj/encoding.h>

#include <troupe/virtual_actors/storage/store.hpp>

#include "../output.hpp"
#include "base/format_bytes.hpp"
#include "node/ask_actor.hpp"
#include "virtual_actors/actor_record.hpp"
#include "virtual_actors/records.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using virtual_actors::actor_record;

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

void dump_row(const storage::row& row) {
  if (virtual_actors::is_internal_service(row.service)) return;
  json line = json::object({{"service", row.service}, {"key", row.key}, {"version", row.version}});
  if (std::any_of(row.key.begin(), row.key.end(),
                  [](unsigned char byte) { return byte >= 0x80; }))  // The key may not be valid UTF-8.
    line["keyBase64"] = kj::encodeBase64(kj::arrayPtr(row.key.data(), row.key.size()).asBytes()).cStr();
  if (const auto decoded = actor_record::parse(row.bytes)) {
    line["savedAt"] = decoded->saved_at;
    for (const auto& [name, reminder] : decoded->reminders.by_name)
      line["reminders"][name] = json::object({{"due", reminder.due}, {"period", reminder.period}});
    if (decoded->state) line["state"] = encode_state(*decoded);
  } else {
    line["error"] = decoded.error().message;
  }
  std::puts(format_json(line, layout::one_line).c_str());
}

}  // namespace

void add_store_command(command_line& cli) {
  const auto location = std::make_shared<std::string>();
  auto* store = cli.app.add_subcommand(
      "store", "Check or dump a virtual actor store, with or without a running cluster");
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
    command->add_option("STORE", *location, "path to an SQLite database, or postgresql://HOST/DATABASE")
        ->required();
}

}  // namespace troupe::command
