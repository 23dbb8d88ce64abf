// troupe-store, the program behind `troupe actor store`. It reads the database directly and does not need a
// running cluster.
#include <algorithm>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>

#include <kj/encoding.h>

#include <troupe/reflection/json.hpp>
#include <troupe/store.hpp>

#include "base/format_bytes.hpp"
#include "output.hpp"
#include "reflection/stored_schema.hpp"
#include "store_copy.hpp"
#include "virtual_actors/hosting/stored_json.hpp"
#include "virtual_actors/records/actor_record.hpp"
#include "virtual_actors/records/durable_message.hpp"
#include "virtual_actors/records/records.hpp"
#include "virtual_actors/records/scheduled_timer.hpp"
#include "virtual_actors/storage/backends.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using virtual_actors::actor_record;
using virtual_actors::entry_kind;

/// Visits the schemas, then all rows, and then all entries of one snapshot.
void visit_store(const std::string& location, const std::function<void(const storage::row&)>& visit_schema,
                 const std::function<void(const storage::row&)>& visit_row,
                 const std::function<void(const storage::entry&)>& visit_entry) {
  constexpr std::uint32_t page_size = 256;
  auto parsed = value_or_throw(storage::parse_location(location));
  if (parsed.address == "memory") return;
  const auto store = value_or_throw(storage::connect_database(std::move(parsed), storage::if_missing::fail));
  value_or_throw(store->begin(storage::transaction_kind::snapshot));
  const auto visit_rows = [&](const char* service, const auto& visit) {
    for (storage::scan_range next{.service = service, .limit = page_size};;) {
      const auto page = value_or_throw(store->scan(next));
      if (page.empty()) break;
      std::ranges::for_each(page, visit);
      next.after = page.back();
    }
  };
  if (visit_schema) visit_rows(virtual_actors::schema_service, visit_schema);
  visit_rows("", visit_row);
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
  if (row.service == virtual_actors::schema_service) {
    const auto decoded = reflection::schema_history::parse(row.bytes);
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
  std::string id;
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
    if (row.service == virtual_actors::store_id_service)
      id = to_hex(virtual_actors::decode_number(row.bytes));
    if (virtual_actors::is_internal_service(row.service)) return;
    ++services[row.service].actors;
    services[row.service].bytes += row.bytes.size();
  };
  visit_store(location, nullptr, visit_row, [&](const storage::entry& entry) {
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
      ? print_json(json::object({{"id", id}, {"services", services_json}, {"damaged", damaged_rows}}))
      : output.print();
  if (common.format != format::json && !id.empty()) print_line("store id: " + id);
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

/// The newest types of one service, and what else is needed to decode its entries.
struct service_types {
  std::optional<capnp::StructSchema> state;
  std::vector<capnp::StructSchema> messages;
  std::vector<std::shared_ptr<const void>> owners;
  std::map<std::string, actor_record> sweeping;  // the indexes of the actors that have garbage, by key
};
using store_types = std::map<std::string, service_types>;

void add_types(store_types& types, const storage::row& schema) {
  const auto history = reflection::schema_history::parse(schema.bytes);
  if (!history || !history->releases.back().root) return;
  const auto& newest = history->releases.back();
  auto& service = types[schema.key.substr(0, schema.key.find('/'))];
  service.owners.push_back(newest.owner);
  if (virtual_actors::is_internal_service(schema.key))
    service.messages.push_back(*newest.root);
  else
    service.state = newest.root;
}

/// Sets the field `name` to the JSON `text`. If that is an error, keeps the undecoded `bytes`.
void set_decoded(json& line, const std::string& name, const result<std::string>& text,
                 std::string_view bytes) {
  if (text) return void(line[name] = json::parse(*text));
  line["error"] = text.error().message;
  line[name + "Base64"] = to_base64(bytes);
}

error missing_schema() { return {code::data_loss, "the store has no schema for this data"}; }

void dump_row(store_types& types, const storage::row& row) {
  if (virtual_actors::is_internal_service(row.service)) return;
  json line = json::object({{"service", row.service}});
  set_bytes(line, "key", row.key);
  line["version"] = row.version;
  if (const auto decoded = actor_record::parse(row.bytes)) {
    line["savedAt"] = decoded->saved_at;
    if (std::ranges::any_of(decoded->sweeps, &virtual_actors::collection_sweep::has_garbage))
      types[row.service].sweeping[row.key] = {.logs = decoded->logs, .sweeps = decoded->sweeps};
    if (decoded->expires_at != 0) line["expiresAt"] = decoded->expires_at;
    if (decoded->state_version != 0) line["stateVersion"] = decoded->state_version;
    if (const auto& type = types[row.service].state; decoded->state)
      set_decoded(line, "state",
                  type ? reflection::to_json_line(decoded->state.get(), *type) : missing_schema(),
                  decoded->state.bytes());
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

void set_item(json& line, const service_types& types, const storage::entry& entry) {
  result<std::string> item = missing_schema();
  if (types.state)
    for (const auto& collection : wire::collections_of(*types.state)) {
      if (!entry.name.starts_with(virtual_actors::collection_prefix(collection.slot))) continue;
      if (const auto head = types.sweeping.find(entry.key);
          head != types.sweeping.end() && !head->second.live_items(collection.slot).contains(entry.name))
        line["dropped"] = true;
      line["collection"] = wire::text_of(collection.field.getProto().getName());
      item = virtual_actors::item_to_json(entry, collection, types.messages);
    }
  set_decoded(line, "item", item, entry.bytes);
}

/// Leaves out the entries that only serve to recognize retries or to schedule work.
void dump_entry(store_types& types, const storage::entry& entry) {
  json line = json::object({{"service", service_of(entry)}});
  set_bytes(line, "key", entry.key);
  if (const auto status = virtual_actors::check_entry(entry); !status)
    line["error"] = status.error().message;
  else if (const auto kind = virtual_actors::kind_of_entry(entry.name); kind == entry_kind::reminder)
    line["reminder"] = describe_reminder(entry);
  else if (kind == entry_kind::item)
    set_item(line, types[entry.service], entry);
  else if (kind == entry_kind::message || kind == entry_kind::dead_letter ||
           kind == entry_kind::waiting_message)
    line["message"] = describe_message(entry);
  else
    return;
  std::puts(format_json(line, layout::one_line).c_str());
}

void dump_store(const std::string& location) {
  store_types types;
  visit_store(location, std::bind_front(add_types, std::ref(types)),
              std::bind_front(dump_row, std::ref(types)), std::bind_front(dump_entry, std::ref(types)));
}

}  // namespace

}  // namespace troupe::command

int main(int argc, char** argv) {
  using namespace troupe::command;
  return run_separate_program(argc, argv,
                              {.check_store = check_store,
                               .dump_store = dump_store,
                               .drop_service = drop_service,
                               .back_up_store = back_up_store,
                               .restore_store = restore_store,
                               .copy_store = copy_store});
}
