#include "virtual_actors/operator_commands.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include <troupe/detail/api/exception_message.hpp>

#include "base/escape.hpp"
#include "virtual_actors/activation_stats.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

constexpr std::uint32_t rows_per_page = 100;
constexpr char cursor_prefix = 'k';  // distinguishes the empty key from no cursor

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

std::optional<pending_item> to_pending_item(const storage::entry& stored) {
  pending_item item{.due = stored.due < waiting_due ? stored.due : 0};
  const auto kind = kind_of_entry(stored.name);
  if (kind == entry_kind::reminder) {
    item.reminder = stored.name.substr(1);
    const auto timer = scheduled_timer::parse(stored.bytes);
    item.retry = timer ? timer->retry : retry_state{.last_error = timer.error().message};
  } else if (kind == entry_kind::message || kind == entry_kind::dead_letter ||
             kind == entry_kind::waiting_message) {
    const auto message = durable_message::parse(stored.bytes);
    item.message = message ? message->id() : decode_number(stored.name.substr(1, 8));
    item.retry = message ? message->retry : retry_state{.last_error = message.error().message};
    if (message) {
      item.target =
          wire::text_of(message->target().getService()) + "." + wire::text_of(message->target().getMethod());
      item.sender = wire::text_of(message->target().getSenderActor());
    }
    if (kind == entry_kind::waiting_message)
      item.retry.last_error = "waits for an earlier message of its sender";
  } else {
    return std::nullopt;
  }
  item.retry.is_dead = stored.due == dead_letter_due;
  return item;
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
  if (timer.retry.is_dead && timer.missed == missed_policy::skip)
    timer.due = now;  // or it would be dropped as too late
  prepare_retry(timer.retry, subject, now);
  put_reminder(stored, name, timer);
}

task<> change_message(actor_storage& stored, const operator_command& command, std::uint64_t now) {
  const auto subject = "message " + std::to_string(command.message) + " to " + stored.name();
  const auto query_for = [&](entry_kind kind) {
    const auto names = name_range::starting_with(entry_name(kind, encode_number(command.message)));
    return storage::entry_query{.range = {.first = names.first, .end = names.end}, .limit = 1};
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
  const auto& [name, bytes] = std::tie(page.entries.front().name, page.entries.front().bytes);
  const auto parsed = durable_message::parse(bytes);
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
    try {
      co_await actor.deactivate();
    } catch (...) {
      runtime.log_error("on_deactivate() of " + actor.name() + " " + describe_current_exception());
    }
    actor.end("an operator deactivated the actor");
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

/// Deletes an actor whose row cannot be loaded, and which therefore cannot have a turn. Fails with
/// `turn_error` if the row is intact.
task<result<void>> delete_damaged_actor(const runtime_context& runtime, key_and_shard target,
                                        error turn_error) {
  storage::row query{runtime.service, target.first};
  const auto stored_row = co_await runtime.load(query);
  if (!stored_row) co_return stored_row.error();
  auto examined = examine_row(*stored_row);
  if (!examined.damage) co_return turn_error;
  examined.record.delete_contents();
  examined.record.is_purging = true;
  auto update = replace_head(*stored_row, std::move(examined.record), target.second, runtime.store_time());
  const auto saved = co_await runtime.save(update);
  if (!saved) co_return saved.error();
  if (*saved == storage::save_result::conflict)
    co_return error{code::aborted, "the actor's row changed during the deletion; run the command again"};
  co_return result<void>();
}

}  // namespace

task<result<actor_page>> list_actors(const runtime_context& runtime, const interface_descriptor& interface,
                                     std::string cursor) {
  actor_page page{.now = runtime.store_time()};
  storage::scan_range range{.service = runtime.service, .limit = rows_per_page};
  if (!cursor.empty()) range.after = {runtime.service, cursor.substr(1)};
  const auto rows = co_await runtime.scan(range);
  if (!rows) co_return rows.error();
  for (const auto& row : *rows)
    if (const auto [record, damage] = examine_row(row); damage || !record.is_deleted())
      page.actors.push_back(
          {format_actor_key(interface, row.key), row.bytes.size(), record.saved_at, damage});
  if (!rows->empty()) page.cursor = cursor_prefix + rows->back().key;
  co_return page;
}

task<result<pending_page>> list_pending(const runtime_context& runtime, const interface_descriptor& interface,
                                        pending_query query) {
  constexpr std::size_t enough_items = 256, max_reads = 16;  // most entries may be stored results
  if (query.only_key) {
    const auto target = parse_actor_key(interface, *query.only_key);
    if (!target) co_return target.error();
    query.only_key = target->first;
  }
  auto cursor = pending_cursor::parse(query.cursor);
  if (query.is_dead_only && query.cursor.empty()) cursor.after.due = dead_letter_due;
  pending_page page{.now = runtime.store_time()};
  for (std::size_t reads = 0; reads < max_reads && page.items.size() < enough_items; ++reads) {
    const auto found = co_await read_due_page(runtime, cursor, query.only_key);
    if (!found) co_return found.error();
    for (const auto& stored : found->entries) {
      auto item = to_pending_item(stored);
      if (item) page.items.emplace_back(std::move(*item)).key = format_actor_key(interface, stored.key);
      cursor.after = {.key = stored.key, .name = stored.name, .due = stored.due};
    }
    if (found->is_full) continue;
    if (cursor.is_in_inboxes || query.is_dead_only) co_return page;
    cursor = {.is_in_inboxes = true};
  }
  page.cursor = cursor.serialize();
  co_return page;
}

task<result<void>> run_operator_command(activation_manager& manager, const interface_descriptor& interface,
                                        operator_command command) {
  const auto target = parse_actor_key(interface, command.key_text);
  if (!target) co_return target.error();
  const auto& runtime = manager.runtime();
  if (runtime.actors.resident_key && (command.action == operator_command::kind::cancel ||
                                      command.action == operator_command::kind::delete_actor))
    co_return error{code::failed_precondition,
                    runtime.service +
                        " is a singleton job, whose schedule and fencing token must be kept; to "
                        "stop the job, stop hosting it"};
  bool has_deactivated = false;
  const turn request{
      .key = {target->first},
      .shard = target->second,
      .work = [&](activation& actor) { return apply_command(runtime, actor, command, has_deactivated); },
      .is_awaited = [&](time_point now) { return now < command.deadline; },
      .needs_object = false,
      .ignores_queue_limit = true};
  error failure;
  try {
    const auto outcome = co_await manager.run_turn(request, runtime.now());
    if (const auto* const redirect = std::get_if<redirection>(&outcome))
      co_return error{code::unavailable, "the command did not run; try again: " + redirect->reason};
    if (const auto* const lost = std::get_if<abandoned>(&outcome); lost != nullptr && !has_deactivated)
      co_return error{code::unavailable, "the command may or may not have taken effect: " + lost->reason};
    co_return result<void>();
  } catch (const application_error& thrown) {
    failure = {thrown.code(), thrown.what()};
  } catch (...) {
    failure = {code::internal, "the command " + describe_current_exception()};
  }
  const bool may_be_damaged = failure.code == code::data_loss || failure.code == code::failed_precondition;
  if (command.action != operator_command::kind::delete_actor || !may_be_damaged) co_return failure;
  co_return co_await delete_damaged_actor(runtime, *target, failure);
}

}  // namespace troupe::virtual_actors
