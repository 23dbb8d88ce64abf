#include "virtual_actors/hosting/operator_commands.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <vector>

#include <kj/encoding.h>

#include <troupe/offload.hpp>

#include "base/escape.hpp"
#include "reflection/fields/marked_field.hpp"
#include "reflection/json_mapping.hpp"
#include "virtual_actors/hosting/stored_json.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

using admin::ActorAdmin;

namespace {

key_and_shard to_key_and_shard(auto value) {
  return {actor_key_of(value).text, sharding::shard_of(affinity_of(value))};
}

template <class Number>
result<key_and_shard> parse_numeric_key(const std::string& key_text) {
  Number number = 0;
  std::from_chars(key_text.data(), key_text.data() + key_text.size(), number);
  if (actor_key_of(number).text == key_text) return to_key_and_shard(number);
  return error{code::invalid_argument, "invalid key '" + key_text + "'; this service has numeric keys"};
}

key_and_shard require_key(const runtime_context& runtime, capnp::Text::Reader key) {
  return detail::unwrap(parse_actor_key(runtime.key_type, wire::text_of(key)));
}

std::uint64_t age_of(const runtime_context& runtime, std::uint64_t time) {
  return std::max(runtime.store_time(), time) - time;
}

/// Sets the fields that `ActorLocation` and `StoredActor` have in common.
void write_row_summary(const runtime_context& runtime, const storage::row& row, auto summary) {
  const auto head = actor_record::of(row);
  summary.setBytes(row.bytes.size());
  if (!head) return summary.setDamage(head.error().message);
  summary.setSavedAgoMicros(age_of(runtime, head->saved_at));
}

task<storage::row> load_row(const runtime_context& runtime, std::string key) {
  storage::row query{runtime.service, std::move(key)};
  auto row = co_await runtime.load(query);
  if (!row) throw application_error(code::unavailable, row.error().message + ": " + runtime.last_store_error);
  co_return std::move(*row);
}

// --- Reading an actor's data ---------------------------------------------------------------------------

struct saved_actor {
  std::string key;
  actor_record head;
};

/// Throws `application_error` if the actor has no data.
task<saved_actor> load_saved(const runtime_context& runtime, capnp::Text::Reader key) {
  const auto row = co_await load_row(runtime, require_key(runtime, key).first);
  auto head = detail::unwrap(actor_record::of(row));
  if (!runtime.actors.state || head.is_deleted())
    throw application_error(code::not_found,
                            runtime.service + " '" + wire::text_of(key) + "' has no saved state");
  co_return saved_actor{row.key, std::move(head)};
}

/// Reads one page of `collection`, in which the `bytes` of each entry are replaced by `item_to_json`.
task<storage::entry_page> read_items(const runtime_context& runtime, const saved_actor& actor,
                                     const wire::collection_field& collection, storage::entry_query query) {
  const auto names = actor.head.live_items(collection.slot);
  query.range = {runtime.service, actor.key, std::max(names.first, query.range.first), names.end};
  auto page = detail::unwrap(co_await runtime.read(query));
  for (auto& entry : page.entries)
    entry.bytes = detail::unwrap(item_to_json(entry, collection, runtime.actors.message_types));
  co_return page;
}

/// Returns a member of a JSON object with the first items of a map, or the last of a log.
task<std::string> preview_collection(const runtime_context& runtime, const saved_actor& actor,
                                     const wire::collection_field& collection) {
  constexpr std::uint32_t max_items = 20;
  storage::entry_query query{.limit = max_items + 1};
  if (!collection.key) query.order = storage::entry_order::by_name_descending;
  const auto page = co_await read_items(runtime, actor, collection, query);
  auto text = "  \"" + wire::text_of(collection.field.getProto().getName()) + R"(": {"isComplete": )" +
              (page.is_full ? "false" : "true") + R"(, "items": [)";
  for (std::size_t i = 0; i < page.entries.size() && i < max_items; ++i)
    text += (i == 0 ? "\n    " : ",\n    ") + page.entries[i].bytes;
  co_return text + "]}";
}

// --- Listing pending items -----------------------------------------------------------------------------

/// A listing reads the actors' own entries by due time, and then the inboxes.
struct pending_cursor {
  static pending_cursor parse(std::string_view text) {
    constexpr std::size_t header_bytes = 17;
    if (text.size() < header_bytes) return {};
    const auto names = text.substr(header_bytes);
    const auto key = names.substr(0, decode_number(text.substr(9, 8)));
    return {text[0] == 'i',
            {.key = std::string(key),
             .name = std::string(names.substr(key.size())),
             .due = std::min(decode_number(text.substr(1, 8)), dead_letter_due)}};
  }
  std::string serialize() const {
    return (is_in_inboxes ? 'i' : 'o') + encode_number(after.due) + encode_number(after.key.size()) +
           after.key + after.name;
  }

  bool is_in_inboxes = false;
  storage::entry after;
};

task<result<storage::entry_page>> read_due_page(const runtime_context& runtime, const pending_cursor& cursor,
                                                const std::optional<std::string>& key) {
  const auto service = runtime.service + std::string(cursor.is_in_inboxes ? inbox_suffix : "");
  if (key) {
    storage::entry_query query{
        {service, *key, cursor.after.name + '\0'}, storage::entry_order::by_due, cursor.after.due};
    co_return co_await runtime.read(query);
  }
  const storage::due_query query{.service = service,
                                 .shards = std::string(runtime.shards, '1'),
                                 .after = cursor.after,
                                 .includes_bytes = true};
  co_return co_await runtime.scan_due(query);
}

bool is_pending_item(const storage::entry& stored) {
  const auto kind = kind_of_entry(stored.name);
  return kind == entry_kind::reminder || kind == entry_kind::message || kind == entry_kind::dead_letter ||
         kind == entry_kind::waiting_message;
}

void write_pending_item(const runtime_context& runtime, const storage::entry& stored,
                        admin::PendingItem::Builder item) {
  const auto write_attempts = [&](const auto& parsed) {
    item.setAttempts(parsed ? parsed->retry.attempts : 0);
    item.setLastError(parsed ? parsed->retry.last_error : parsed.error().message);
  };
  const auto kind = kind_of_entry(stored.name);
  const auto key = format_actor_key(runtime.key_type, stored.key);
  wire::fill(item.initKey(wire::size_of(key)), key);
  item.setDead(stored.due == dead_letter_due);
  if (stored.due < waiting_due) item.setDueInMicros(stored.due - std::min(stored.due, runtime.store_time()));
  if (kind == entry_kind::reminder) {
    item.setReminder(stored.name.substr(1));
    return write_attempts(scheduled_timer::parse(stored.bytes));
  }
  const auto message = durable_message::parse(stored.bytes);
  write_attempts(message);
  if (kind == entry_kind::waiting_message) item.setLastError("waits for an earlier message of its sender");
  item.setMessage(message ? message->id() : decode_number(stored.name.substr(1, 8)));
  if (!message) return;
  const auto call = message->target();
  item.setTarget(wire::text_of(call.getService()) + "." + wire::text_of(call.getMethod()));
  item.setSender(call.getSenderActor());
  item.setSequence(message->number);
  item.setCommitted(message->retry.has_committed);
}

// --- Changing an actor ---------------------------------------------------------------------------------

/// Makes the next attempt due. Throws `application_error` if there has been no attempt.
void prepare_retry(retry_state& retry, const std::string& subject, std::uint64_t now) {
  if (retry.last_error.empty() && retry.attempts == 0)
    throw framework_error(code::failed_precondition,
                          subject + " has had no attempt, so it cannot be retried");
  if (retry.is_dead) retry = {};
  retry.not_before = now;
}

template <class Value>
Value value_or_throw(result<Value> parsed, const std::string& subject) {
  if (!parsed) throw framework_error(parsed.error().code, subject + ": " + parsed.error().message);
  return std::move(*parsed);
}

task<> change_reminder(actor_storage& stored, const operator_command& command, std::uint64_t now) {
  const auto subject = "reminder '" + escape_control_characters(command.reminder) + "' of " + stored.name();
  const auto name = entry_name(entry_kind::reminder, command.reminder);
  const auto bytes = co_await stored.get(name);
  if (!bytes) throw framework_error(code::not_found, subject + " does not exist");
  if (command.action == operator_command::kind::cancel)
    co_return stored.stage().own.erase(name_range::only(name));
  auto timer = value_or_throw(scheduled_timer::parse(*bytes), subject);
  prepare_retry(timer.retry, subject, now);
  put_reminder(stored, name, timer);
}

task<> change_message(actor_storage& stored, const operator_command& command, std::uint64_t now) {
  const auto subject = "message " + std::to_string(command.message) + " to " + stored.name();
  const auto query_for = [&](entry_kind kind) {
    return name_range::starting_with(entry_name(kind, encode_number(command.message))).query(1);
  };
  const auto messages = query_for(entry_kind::message), dead_letters = query_for(entry_kind::dead_letter);
  co_await stored.wait_until_durable();
  auto page = co_await stored.read_inbox(messages);
  const bool is_in_inbox = !page.entries.empty();
  if (page.entries.empty()) page = co_await stored.read(messages, 1);
  if (page.entries.empty()) page = co_await stored.read(dead_letters, 1);
  if (page.entries.empty())
    throw framework_error(code::not_found,
                          subject + " does not exist, has been delivered, or waits for an earlier message");
  const auto& name = page.entries.front().name;
  const auto parsed = durable_message::parse(page.entries.front().bytes);
  if (command.action == operator_command::kind::cancel)
    co_return remove_message(stored, {parsed ? *parsed : durable_message(), name, is_in_inbox});
  auto message = value_or_throw(parsed, subject);
  prepare_retry(message.retry, subject, now);
  if (is_in_inbox) co_return;
  stored.stage().own.erase(name_range::only(name));
  stored.stage().own.put(message.name_as(entry_kind::message), {now, message.serialize()});
}

task<> apply_command(const runtime_context& runtime, activation& actor, const operator_command& command,
                     bool& has_deactivated) {
  if (command.action == operator_command::kind::deactivate) {
    co_await actor.deactivate("an operator deactivated the actor");
    has_deactivated = true;
  } else if (command.action == operator_command::kind::delete_actor) {
    if (actor.storage().head().is_deleted())
      throw framework_error(code::not_found, actor.name() + " has no saved state, reminders or dead letters");
    actor.delete_actor();
  } else if (command.message != 0) {
    co_await change_message(actor.storage(), command, runtime.store_time());
  } else {
    co_await change_reminder(actor.storage(), command, runtime.store_time());
  }
}

/// Deletes an actor whose row is corrupt, and which therefore cannot have a turn. Throws `turn_error` if the
/// row is intact.
task<> delete_damaged_actor(const runtime_context& runtime, const key_and_shard& target,
                            framework_error turn_error) {
  const auto row = co_await load_row(runtime, target.first);
  if (actor_record::of(row)) throw turn_error;
  auto update = replace_head(row, {.is_purging = true}, target.second, runtime.store_time());
  const auto saved = detail::unwrap(co_await runtime.save(update));
  if (saved == storage::save_result::conflict)
    throw framework_error(code::aborted,
                          "the actor's row changed during the deletion; run the command again");
}

}  // namespace

capnp::Type key_type(const interface_descriptor& interface) {
  const std::string method_name(interface.methods.front().name);
  const auto params = interface.schema().getMethodByName(method_name.c_str()).getParamType();
  return reflection::field_search(wire::affinity_annotation).find(params).front().path.back().getType();
}

result<key_and_shard> parse_actor_key(capnp::Type type, const std::string& key_text) {
  const capnp::Text::Reader text(key_text.c_str(), key_text.size());
  if (type.isText()) return to_key_and_shard(text);
  if (type.isData()) {
    const auto bytes = kj::decodeBase64(text);
    if (bytes.hadErrors)
      return error{code::invalid_argument,
                   "invalid key; this service has binary keys, which must be written in base64"};
    return to_key_and_shard(capnp::Data::Reader(bytes.asPtr()));
  }
  if (type.isBool() && (key_text == "true" || key_text == "false"))
    return to_key_and_shard(key_text == "true");
  if (type.isEnum())
    for (const auto enumerant : type.asEnum().getEnumerants())
      if (enumerant.getProto().getName() == text) return to_key_and_shard(enumerant.getOrdinal());
  return key_text.starts_with('-') ? parse_numeric_key<std::int64_t>(key_text)
                                   : parse_numeric_key<std::uint64_t>(key_text);
}

std::string format_actor_key(capnp::Type type, const std::string& key) {
  return type.isData() ? kj::encodeBase64(wire::data_of(key)).cStr() : key;
}

task<> locate_actor(activation_manager& manager, ActorAdmin::LocateParams::Reader params,
                    ActorAdmin::LocateResults::Builder results) {
  const auto& runtime = manager.runtime();
  const auto [key, shard] = require_key(runtime, params.getKey());
  // If this replica does not serve the shard, `admit` refreshes the cached table of shard owners.
  co_await manager.ownership().admit(shard);
  const auto row = co_await load_row(runtime, key);
  const auto& assignment = manager.ownership().assignment_of(shard);
  auto location = results.initActor();
  location.setShard(shard);
  location.setOwner(manager.leases().name_of(assignment.owner));
  location.setPreviousOwner(manager.leases().name_of(assignment.previous_owner));
  location.setSinceMicros(age_of(runtime, assignment.term));
  location.setVersion(row.version);
  write_row_summary(runtime, row, location);
  const auto actor = manager.table().find(shard, key);
  if (!actor) co_return;
  const auto& state = actor->scheduling;
  location.setLive(true);
  if (state.is_busy) location.setBusyMicros(to_micros(runtime.now() - state.turn_started));
  location.setQueuedCalls(static_cast<std::uint32_t>(state.waiters.waiter_count()));
}

task<> inspect_actor(activation_manager& manager, ActorAdmin::InspectParams::Reader params,
                     ActorAdmin::InspectResults::Builder results) {
  const auto& runtime = manager.runtime();
  const auto actor = co_await load_saved(runtime, params.getKey());
  // The state can be megabytes in size, so convert it on the thread pool.
  const auto convert = [state = actor.head.state, schema = *runtime.actors.state] {
    return reflection::to_redacted_json(state.get(), schema);
  };
  auto json = detail::unwrap(co_await on_pool(convert));
  for (const auto& collection : wire::collections_of(*runtime.actors.state)) {
    const auto member = co_await preview_collection(runtime, actor, collection);
    json.erase(json.find_last_not_of(" \n", json.rfind('}') - 1) + 1);  // reopens the object
    json += (json.size() > 1 ? ",\n" : "\n") + member + "\n}";
  }
  results.setJson(json);
}

task<> list_items(activation_manager& manager, ActorAdmin::ListItemsParams::Reader params,
                  ActorAdmin::ListItemsResults::Builder results) {
  const auto& runtime = manager.runtime();
  const auto actor = co_await load_saved(runtime, params.getKey());
  std::string known;
  for (const auto& collection : wire::collections_of(*runtime.actors.state)) {
    known += " " + wire::text_of(collection.field.getProto().getName());
    if (collection.field.getProto().getName() != params.getCollection()) continue;
    const storage::entry_query query{.range = {.first = std::string(wire::bytes_of(params.getCursor()))}};
    const auto page = co_await read_items(runtime, actor, collection, query);
    auto list = results.initItems(static_cast<capnp::uint>(page.entries.size()));
    for (capnp::uint i = 0; i < list.size(); ++i) list.set(i, page.entries[i].bytes);
    co_return results.setCursor(wire::data_of(page.is_full ? page.entries.back().name + '\0' : ""));
  }
  throw application_error(code::not_found, "unknown collection '" + wire::text_of(params.getCollection()) +
                                               "'; the actor has" + (known.empty() ? " none" : ":" + known));
}

task<> list_actors(activation_manager& manager, ActorAdmin::ListActorsParams::Reader params,
                   ActorAdmin::ListActorsResults::Builder results) {
  const auto& runtime = manager.runtime();
  constexpr char cursor_prefix = 'k';  // distinguishes the empty key from no cursor
  storage::scan_range range{.service = runtime.service, .limit = 100};
  if (const auto cursor = wire::bytes_of(params.getCursor()); !cursor.empty())
    range.after = {runtime.service, std::string(cursor.substr(1))};
  auto rows = detail::unwrap(co_await runtime.scan(range));
  if (!rows.empty()) results.setCursor(wire::data_of(cursor_prefix + rows.back().key));
  std::erase_if(rows, [](const storage::row& row) {
    const auto head = actor_record::of(row);
    return head && head->is_deleted();
  });
  auto list = results.initActors(static_cast<capnp::uint>(rows.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto key = format_actor_key(runtime.key_type, rows[i].key);
    wire::fill(list[i].initKey(wire::size_of(key)), key);
    write_row_summary(runtime, rows[i], list[i]);
  }
}

task<> list_pending(activation_manager& manager, ActorAdmin::ListPendingParams::Reader params,
                    ActorAdmin::ListPendingResults::Builder results) {
  const auto& runtime = manager.runtime();
  constexpr std::size_t max_reads = 16;  // most entries may be stored results
  constexpr std::size_t enough_items = 256, enough_bytes = 16 << 20;
  std::optional<std::string> key;
  if (!params.getAllKeys()) key = require_key(runtime, params.getKey()).first;
  auto cursor = pending_cursor::parse(wire::bytes_of(params.getCursor()));
  if (params.getDeadOnly() && params.getCursor().size() == 0) cursor.after.due = dead_letter_due;
  std::vector<storage::entry> items;
  bool has_more = true;
  for (std::size_t reads = 0, bytes = 0; has_more && reads < max_reads; ++reads) {
    auto page = detail::unwrap(co_await read_due_page(runtime, cursor, key));
    for (auto& stored : page.entries) {
      cursor.after = {.key = stored.key, .name = stored.name, .due = stored.due};
      if (is_pending_item(stored)) bytes += items.emplace_back(std::move(stored)).bytes.size();
    }
    if (page.is_full && (items.size() >= enough_items || bytes >= enough_bytes)) break;
    if (page.is_full) continue;
    has_more = !cursor.is_in_inboxes && !params.getDeadOnly();
    cursor = {.is_in_inboxes = true};
  }
  if (has_more) results.setCursor(wire::data_of(cursor.serialize()));
  auto list = results.initItems(static_cast<capnp::uint>(items.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) write_pending_item(runtime, items[i], list[i]);
}

task<> list_schemas(activation_manager& manager, ActorAdmin::StoredSchemasParams::Reader,
                    ActorAdmin::StoredSchemasResults::Builder results) {
  const auto rows = detail::unwrap(co_await load_schemas(manager.runtime()));
  auto list = results.initSchemas(static_cast<capnp::uint>(rows.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    list[i].setName(rows[i].key);
    list[i].setHistory(wire::data_of(rows[i].bytes));
  }
}

task<> run_operator_command(activation_manager& manager, operator_command command) {
  const auto& runtime = manager.runtime();
  const bool deletes = command.action == operator_command::kind::delete_actor;
  if (runtime.actors.resident_key && (deletes || command.action == operator_command::kind::cancel))
    throw framework_error(code::failed_precondition,
                          runtime.service +
                              " is a singleton job, whose schedule and fencing token must be kept; to "
                              "stop the job, stop hosting it");
  bool has_deactivated = false;
  const turn request{
      .key = {command.target.first},
      .shard = command.target.second,
      .work = [&](activation& actor) { return apply_command(runtime, actor, command, has_deactivated); },
      .is_awaited = [&](time_point now) { return now < command.deadline; },
      .needs_object = false,
      .ignores_queue_limit = true};
  turn_outcome outcome;
  std::optional<framework_error> data_loss;
  try {
    outcome = co_await manager.run_turn(request, runtime.now());
  } catch (const framework_error& failure) {
    if (!deletes || failure.code() != code::data_loss) throw;
    data_loss = failure;
  }
  if (data_loss) co_await delete_damaged_actor(runtime, command.target, *data_loss);
  if (const auto* const redirect = std::get_if<redirection>(&outcome))
    throw framework_error(code::unavailable, "the command did not run; try again: " + redirect->reason);
  if (const auto* const lost = std::get_if<abandoned>(&outcome); lost != nullptr && !has_deactivated)
    throw framework_error(code::unavailable, "the command may or may not have taken effect: " + lost->reason);
}

}  // namespace troupe::virtual_actors
