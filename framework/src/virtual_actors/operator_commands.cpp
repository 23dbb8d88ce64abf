#include "virtual_actors/operator_commands.hpp"

#include <algorithm>
#include <utility>

#include <troupe/detail/api/exception_message.hpp>

#include "base/escape.hpp"
#include "virtual_actors/activation_stats.hpp"

namespace troupe::virtual_actors {

namespace {

constexpr std::uint32_t rows_per_page = 100;
constexpr std::size_t max_items_per_page = 5000;  // reminders and messages; the last actor may exceed it
constexpr char cursor_prefix = 'k';               // distinguishes the empty key from no cursor

/// Adds `row` to `page` unless its actor has been deleted. Returns the number of its reminders and messages.
std::size_t add_to_page(actor_page& page, const runtime_context& runtime,
                        const interface_descriptor& interface, const storage::row& row) {
  auto [record, damage] = examine_row(runtime, row);
  if (!damage && record.is_empty()) return 0;
  record.state = {};
  record.calls = {};
  const auto items = record.reminders.by_name.size() + record.outbox.messages.size();
  page.actors.push_back({format_actor_key(interface, row.key), row.bytes.size(), std::move(record), damage});
  return items;
}

/// Makes the next attempt due. Throws `application_error` if there has been no attempt.
void skip_backoff(retry_state& retry, const std::string& subject) {
  if (retry.attempts == 0)
    throw framework_error(code::failed_precondition,
                          subject + " has had no attempt, so it cannot be retried");
  retry.not_before = 0;
}

void change_reminder(activation& actor, const operator_command& command, std::uint64_t now) {
  auto& reminders = actor.changes().reminders.by_name;
  const auto subject = "reminder '" + escape_control_characters(command.reminder) + "' of " + actor.name();
  const auto found = reminders.find(command.reminder);
  if (found == reminders.end()) throw framework_error(code::not_found, subject + " does not exist");
  auto& timer = found->second;
  if (command.action == operator_command::kind::cancel) {
    reminders.erase(found);
  } else if (!timer.retry.is_dead) {
    skip_backoff(timer.retry, subject);
  } else {
    timer.retry = {};
    if (timer.missed == missed_policy::skip) timer.due = now;  // or it would be dropped as too late
  }
}

void change_message(activation& actor, const operator_command& command, std::uint64_t now) {
  auto& outbox = actor.changes().outbox;
  const auto subject = "message " + std::to_string(command.message) + " of " + actor.name();
  const auto found = std::ranges::find(outbox.messages, command.message, &durable_message::id);
  if (found == outbox.messages.end())
    throw framework_error(code::not_found, subject + " does not exist; it may have been delivered");
  const bool is_retry = command.action == operator_command::kind::retry;
  if (is_retry && !found->retry.is_dead) return skip_backoff(found->retry, subject);
  auto stored_call = std::move(found->call);
  outbox.messages.erase(found);
  // Later messages may have passed a dead letter, so the receiver would reject its old sequence number.
  if (is_retry) (void)outbox.add(std::move(stored_call), 0, now);  // the erasure has made room
}

task<> apply_command(const runtime_context& runtime, activation& actor, const operator_command& command,
                     bool& has_deactivated) {
  if (command.action == operator_command::kind::deactivate) {
    try {
      co_await actor.deactivate();
    } catch (...) {
      runtime.log_error("on_deactivate() of " + actor.name() + " " + describe_current_exception());
      actor.roll_back();
    }
    actor.end("an operator deactivated the actor");
    has_deactivated = true;
  } else if (command.action == operator_command::kind::delete_actor) {
    if (actor.record().is_empty())
      throw framework_error(code::not_found, actor.name() + " has no saved state, reminders or messages");
    actor.delete_actor();
  } else if (command.message != 0) {
    change_message(actor, command, runtime.reminder_time());
  } else {
    change_reminder(actor, command, runtime.reminder_time());
  }
}

/// Deletes an actor whose row cannot be loaded, and which therefore cannot have a turn. Fails with
/// `turn_error` if the row is intact.
task<result<void>> delete_damaged_actor(const runtime_context& runtime, key_and_shard target,
                                        error turn_error) {
  storage::row query{runtime.service, target.first};
  const auto stored_row = co_await runtime.load(query);
  if (!stored_row) co_return stored_row.error();
  auto examined = examine_row(runtime, *stored_row);
  if (!examined.damage) co_return turn_error;
  auto& record = examined.record;
  record.delete_actor();
  record.saved_at = std::max(record.saved_at, runtime.reminder_time());
  auto bytes = record.serialize();
  if (!bytes) co_return bytes.error();
  storage::row_update update{
      {runtime.service, target.first, stored_row->version + 1, target.second, record.next_due(), *bytes},
      stored_row->version};
  const auto saved = co_await runtime.save(update);
  if (!saved) co_return saved.error();
  if (*saved == storage::save_result::conflict)
    co_return error{code::aborted, "the actor's row changed during the deletion; run the command again"};
  co_return result<void>();
}

}  // namespace

task<result<actor_page>> list_actors(const runtime_context& runtime, const interface_descriptor& interface,
                                     std::string cursor, std::optional<std::string> only_key) {
  actor_page page{.now = runtime.reminder_time()};
  if (only_key) {
    const auto target = parse_actor_key(interface, *only_key);
    if (!target) co_return target.error();
    storage::row query{runtime.service, target->first};
    const auto stored_row = co_await runtime.load(query);
    if (!stored_row) co_return stored_row.error();
    add_to_page(page, runtime, interface, *stored_row);
    co_return page;
  }
  storage::scan_range range{.service = runtime.service, .limit = rows_per_page};
  if (!cursor.empty()) range.after = {runtime.service, cursor.substr(1)};
  const auto rows = co_await runtime.scan(range);
  if (!rows) co_return rows.error();
  std::size_t used_rows = 0;
  for (std::size_t items = 0; used_rows < rows->size() && items < max_items_per_page;)
    items += add_to_page(page, runtime, interface, (*rows)[used_rows++]);
  if (used_rows < rows->size() || used_rows == rows_per_page)
    page.cursor = cursor_prefix + (*rows)[used_rows - 1].key;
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
      .is_operator_command = true};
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
  auto deletion = delete_damaged_actor(runtime, *target, failure);
  co_return co_await std::move(deletion);
}

}  // namespace troupe::virtual_actors
