// store: what a store of virtual actors holds, read without any cluster.
#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include <kj/encoding.h>

#include <troupe/virtual_actors/storage/store.hpp>

#include "../output.hpp"
#include "base/format_bytes.hpp"
#include "node/ask_actor.hpp"
#include "virtual_actors/records.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using virtual_actors::actor_record;

void for_each_row(const std::string& place, const std::function<void(const storage::row&)>& visit) {
  const auto store = take(storage::open(place, storage::if_missing::fail));
  for (storage::scan_range next;;) {
    const auto page =
        take(ask_actor<result<std::vector<storage::row>>>([&](auto told) { store->scan(next, told); }));
    if (page.empty()) return;
    for (const auto& each : page) visit(each);
    next.after = page.back();
  }
}

bool is_directory(const storage::row& it) { return it.service.ends_with(virtual_actors::directory_suffix); }

result<void> check_row(const storage::row& it) {
  if (is_directory(it)) {
    const auto read = virtual_actors::read_directory(it.bytes);
    return read ? result<void>() : read.error();
  }
  const auto read = actor_record::read(it.bytes);
  if (!read) return read.error();
  if (virtual_actors::first_due(read->get()) == it.due && it.shard < sharding::shard_count) return {};
  return error{code::data_loss, "its columns `shard` and `due` do not lead to its reminders"};
}

void check_store(const common_options& common, const std::string& place) {
  struct sums {
    std::uint64_t actors = 0, bytes = 0, reminded = 0;
  };
  std::map<std::string, sums> services;
  std::uint64_t damaged = 0;
  for_each_row(place, [&](const storage::row& each) {
    if (const auto sound = check_row(each); !sound) {
      ++damaged;
      std::fprintf(stderr, "troupe: %s\n",
                   printable(each.service + " '" + each.key + "': " + sound.error().message).c_str());
    }
    if (is_directory(each)) return;
    auto& sum = services[each.service];
    ++sum.actors;
    sum.bytes += each.bytes.size();
    sum.reminded += each.due != 0;
  });
  json all = json::array();
  table shown(
      {{"SERVICE"}, {"ACTORS", align::right}, {"SIZE", align::right}, {"WITH REMINDERS", align::right}});
  for (const auto& [name, sum] : services) {
    shown.add({name, std::to_string(sum.actors), format_bytes(sum.bytes), std::to_string(sum.reminded)});
    all.push_back(json::object(
        {{"service", name}, {"actors", sum.actors}, {"bytes", sum.bytes}, {"withReminders", sum.reminded}}));
  }
  common.format == format::json ? print_json(json::object({{"services", all}, {"damaged", damaged}}))
                                : shown.print();
  if (damaged > 0)
    throw stopped(failed, "damaged rows: " + std::to_string(damaged) + "; restore them from a backup");
}

std::string state_in_base64(stored::Actor::Reader of) {
  const auto words = of.getState().getAs<capnp::AnyStruct>().canonicalize();
  return kj::encodeBase64(words.asBytes()).cStr();
}

void dump_row(const storage::row& it) {
  if (is_directory(it)) return;
  json line = json::object({{"service", it.service}, {"key", it.key}, {"version", it.version}});
  if (std::any_of(it.key.begin(), it.key.end(),
                  [](unsigned char each) { return each >= 0x80; }))  // perhaps no UTF-8
    line["keyBase64"] = kj::encodeBase64(kj::arrayPtr(it.key.data(), it.key.size()).asBytes()).cStr();
  if (const auto read = actor_record::read(it.bytes)) {
    line["savedAt"] = read->get().getSavedAt();
    for (const auto& [name, when] : read->reminders().by_name)
      line["reminders"][name] = json::object({{"due", when.due}, {"period", when.every}});
    if (read->get().hasState()) line["state"] = state_in_base64(read->get());
  } else {
    line["error"] = read.error().message;
  }
  std::puts(json_text(line, layout::one_line).c_str());
}

}  // namespace

void add_store_command(command_line& to) {
  const auto place = std::make_shared<std::string>();
  auto* both =
      to.app.add_subcommand("store", "Reads a store of virtual actors, whether or not a cluster uses it.");
  both->require_subcommand(1);
  both->footer("Examples:\n  troupe store check bank.db\n  troupe store dump postgresql://db/bank\n");
  command_line within{*both, to.common, to.chosen};
  for (auto* command :
       {within.add_command(
            "check", "Reads every row, counts them by service, and names those that are damaged.",
            "  troupe store check bank.db\n", [&common = to.common, place] { check_store(common, *place); }),
        within.add_command(
            "dump", "Prints a line of JSON for each actor. Times are microseconds, since 1970.",
            "  troupe store dump bank.db | jq -r 'select(.key == \"ann\").state' | base64 -d |\n"
            "    capnp convert flat:json bank.capnp AccountState\n",
            [place] { for_each_row(*place, dump_row); })})
    command->add_option("STORE", *place, "a file of SQLite's, or postgresql://HOST/DATABASE")->required();
}

}  // namespace troupe::command
