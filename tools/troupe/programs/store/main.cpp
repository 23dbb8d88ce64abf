// troupe-store, the program behind `troupe actor store`. It reads the database directly and does not need a
// running cluster.
#include <algorithm>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>

#include <kj/encoding.h>

#include <troupe/store.hpp>

#include "base/format_bytes.hpp"
#include "output.hpp"
#include "store_copy.hpp"
#include "virtual_actors/actor_record.hpp"
#include "virtual_actors/durable_message.hpp"
#include "virtual_actors/records.hpp"
#include "virtual_actors/storage/backends.hpp"
#include "virtual_actors/timer_set.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using virtual_actors::actor_record;
using virtual_actors::entry_kind;

/// Visits all rows and then all entries of one snapshot.
void visit_store(const std::string& location, const std::function<void(const storage::row&)>& visit_row,
                 const std::function<void(const storage::entry&)>& visit_entry) {
  constexpr std::uint32_t page_size = 256;
  auto parsed = value_or_throw(storage::parse_location(location));
  if (parsed.address == "memory") return;
  const auto store = value_or_throw(storage::connect_database(std::move(parsed), storage::if_missing::fail));
  value_or_throw(store->begin(storage::transaction_kind::snapshot));
  for (storage::scan_range next{.limit = page_size};;) {
    const auto page = value_or_throw(store->scan(next));
    if (page.empty()) break;
    std::ranges::for_each(page, visit_row);
    next.after = page.back();
  }
  for (storage::entry after;;) {
    const auto page = value_or_throw(store->scan_entries(after, page_size));
    std::ranges::for_each(page.entries, visit_entry);
    if (!page.is_full) break;
    after = page.entries.back();
  }
}

/// Returns the service of the actor to which an entry belongs, without the suffix of an inbox.
std::string service_of(const storage::entry& entry) {
  return entry.service.substr(0, entry.service.find('/'));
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
  return decoded ? result<void>() : decoded.error();
}

void check_store(const common_options& common, const std::string& location) {
  struct service_totals {
    std::uint64_t actors = 0, entries = 0, bytes = 0;
  };
  std::map<std::string, service_totals> services;
  std::uint64_t damaged_rows = 0;
  const auto report = [&](const auto& stored, const result<void>& status) {
    if (status) return;
    ++damaged_rows;
    std::fprintf(
        stderr, "troupe: %s\n",
        escape_control_characters(stored.service + " '" + stored.key + "': " + status.error().message)
            .c_str());
  };
  const auto visit_row = [&](const storage::row& row) {
    report(row, check_row(row));
    if (virtual_actors::is_internal_service(row.service)) return;
    ++services[row.service].actors;
    services[row.service].bytes += row.bytes.size();
  };
  visit_store(location, visit_row, [&](const storage::entry& entry) {
    report(entry, virtual_actors::check_entry(entry));
    auto& totals = services[service_of(entry)];
    ++totals.entries;
    totals.bytes += entry.bytes.size();
  });
  json services_json = json::array();
  table output({{"SERVICE"}, {"ACTORS", align::right}, {"ENTRIES", align::right}, {"SIZE", align::right}});
  for (const auto& [name, totals] : services) {
    output.add_row(
        {name, std::to_string(totals.actors), std::to_string(totals.entries), format_bytes(totals.bytes)});
    services_json.push_back(json::object({{"service", name},
                                          {"actors", totals.actors},
                                          {"entries", totals.entries},
                                          {"bytes", totals.bytes}}));
  }
  common.format == format::json
      ? print_json(json::object({{"services", services_json}, {"damaged", damaged_rows}}))
      : output.print();
  if (damaged_rows > 0)
    throw command_error(
        exit_failed, "damaged rows found: " + std::to_string(damaged_rows) + "; restore them from a backup");
}

std::string to_base64(std::string_view bytes) { return kj::encodeBase64(wire::data_of(bytes)).cStr(); }

/// Sets the field `name`, and also NAMEBase64 if `bytes` may not be valid UTF-8.
void set_bytes(json& line, const std::string& name, std::string_view bytes) {
  line[name] = bytes;
  if (std::ranges::any_of(bytes, [](unsigned char byte) { return byte >= 0x80; }))
    line[name + "Base64"] = to_base64(bytes);
}

json with_retry_state(json item, const virtual_actors::retry_state& retry) {
  item.update(json::object({{"attempts", retry.attempts},
                            {"notBefore", retry.not_before},
                            {"dead", retry.is_dead},
                            {"lastError", retry.last_error}}));
  return item;
}

void dump_row(const storage::row& row) {
  if (virtual_actors::is_internal_service(row.service)) return;
  json line = json::object({{"service", row.service}});
  set_bytes(line, "key", row.key);
  line["version"] = row.version;
  if (const auto decoded = actor_record::parse(row.bytes)) {
    line["savedAt"] = decoded->saved_at;
    if (decoded->expires_at != 0) line["expiresAt"] = decoded->expires_at;
    if (decoded->state) line["state"] = to_base64(decoded->state.bytes());
  } else {
    line["error"] = decoded.error().message;
  }
  std::puts(format_json(line, layout::one_line).c_str());
}

json describe_reminder(const storage::entry& entry) {
  const auto timer = value_or_throw(virtual_actors::scheduled_timer::parse(entry.bytes));
  return with_retry_state(json::object({{"name", entry.name.substr(1)},
                                        {"due", timer.due},
                                        {"period", timer.period},
                                        {"payload", to_base64(timer.payload)}}),
                          timer.retry);
}

json describe_message(const storage::entry& entry) {
  const auto message = value_or_throw(virtual_actors::durable_message::parse(entry.bytes));
  return with_retry_state(json::object({{"id", message.id()},
                                        {"method", wire::text_of(message.target().getMethod())},
                                        {"sender", wire::text_of(message.target().getSenderActor())},
                                        {"sentAt", message.number}}),
                          message.retry);
}

json describe_item(const storage::entry& entry) {
  const auto key_start = entry.name.find('\0') + 1;
  const bool is_log = entry.name[1] == static_cast<char>(detail::collection_id::kind::log);
  json item = json::object({{is_log ? "log" : "map", entry.name.substr(0, key_start - 1).erase(0, 2)}});
  if (is_log)
    item["position"] = virtual_actors::decode_number(entry.name.substr(key_start));
  else
    set_bytes(item, "key", entry.name.substr(key_start));
  item["value"] = to_base64(entry.bytes);
  return item;
}

/// Leaves out the entries that only serve to recognize retries or to schedule work.
void dump_entry(const storage::entry& entry) {
  json line = json::object({{"service", service_of(entry)}});
  set_bytes(line, "key", entry.key);
  if (const auto status = virtual_actors::check_entry(entry); !status)
    line["error"] = status.error().message;
  else if (const auto kind = virtual_actors::kind_of_entry(entry.name); kind == entry_kind::reminder)
    line["reminder"] = describe_reminder(entry);
  else if (kind == entry_kind::item)
    line["item"] = describe_item(entry);
  else if (kind == entry_kind::message || kind == entry_kind::dead_letter ||
           kind == entry_kind::waiting_message)
    line["message"] = describe_message(entry);
  else
    return;
  std::puts(format_json(line, layout::one_line).c_str());
}

void dump_store(const std::string& location) { visit_store(location, dump_row, dump_entry); }

}  // namespace

}  // namespace troupe::command

int main(int argc, char** argv) {
  using namespace troupe::command;
  return run_separate_program(argc, argv,
                              {.check_store = check_store,
                               .dump_store = dump_store,
                               .back_up_store = back_up_store,
                               .restore_store = restore_store,
                               .copy_store = copy_store});
}
