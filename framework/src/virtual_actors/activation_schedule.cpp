// The part of `activation` that does the work that no call triggers: timers, reminders, messages and expiry.
#include <algorithm>
#include <exception>
#include <utility>

#include <troupe/detail/api/exception_message.hpp>

#include "base/escape.hpp"
#include "virtual_actors/activation.hpp"
#include "virtual_actors/message_delivery.hpp"

namespace troupe::virtual_actors {

// --- Scheduling work -----------------------------------------------------------------------------------

void activation::set_timer(std::string_view name, std::optional<schedule> timing) {
  require_turn("set a timer");
  cold_fields().timers.set(name, timing, timer_clock());
}

void activation::set_reminder(std::string_view name, std::optional<schedule> timing,
                              std::string_view payload) {
  const bool exists = (transaction_ ? transaction_->next : record_).reminders.by_name.contains(name);
  // Ignore an attempt by `on_activate` to reschedule an existing reminder. If the actor was loaded in order
  // to fire that reminder, the reminder would be postponed every time and never fire.
  if (timing && exists && object_ && !is_active_) return;
  changes().reminders.set(name, timing, runtime_.reminder_time(), payload);
}

void activation::send_message(router::outgoing_call& message, duration delay) {
  const auto now = runtime_.reminder_time();
  auto stored_call = to_message_call(message);
  const auto added = stored_call ? changes().outbox.add(std::move(*stored_call),
                                                        delay > 0s ? now + to_micros(delay) : 0, now)
                                 : stored_call.error();
  if (!added) throw framework_error(added.error().code, name() + " " + added.error().message);
}

void activation::set_expiry(std::optional<duration> delay) {
  changes().expires_at = delay ? runtime_.reminder_time() + to_micros(*delay) : 0;
}

bool activation::has_expired() const {
  return record_.expires_at != 0 && record_.expires_at <= runtime_.reminder_time();
}

time_point activation::next_alarm() const {
  if (!cold_ && record_due_ == 0) return never;
  const auto now = runtime_.now();
  // The delay is capped at one day. The alarm is recomputed when it fires.
  const auto alarm_for = [now](std::uint64_t due, std::uint64_t clock) {
    return now + std::chrono::microseconds(std::min(std::max(due, clock) - clock, to_micros(24h)));
  };
  if (cold_ && !cold_->spawned.empty()) return now;
  const auto* const timer = cold_ ? cold_->timers.earliest() : nullptr;
  return std::min(timer != nullptr ? alarm_for(timer->second.due, timer_clock()) : never,
                  record_due() != 0 ? alarm_for(record_due(), runtime_.reminder_time()) : never);
}

// --- Running work --------------------------------------------------------------------------------------

task<> activation::run_next_due() {
  if (cold_ && !cold_->spawned.empty()) {
    auto work = std::move(cold_->spawned.front());
    cold_->spawned.pop_front();
    co_return co_await std::move(work);
  }
  // Choose between the earliest timer and the record's work by which is more overdue, so that a timer that is
  // always due cannot starve the reminders.
  const auto lateness = [](std::uint64_t due, std::uint64_t clock) {
    return due != 0 && due <= clock ? std::optional(clock - due) : std::nullopt;
  };
  const auto now = timer_clock(), reminder_now = runtime_.reminder_time();
  const auto* const timer = cold_ ? cold_->timers.earliest() : nullptr;
  const auto timer_lateness = lateness(timer != nullptr ? timer->second.due : 0, now);
  if (lateness(record_due(), reminder_now) > timer_lateness) co_return co_await run_record_work(reminder_now);
  if (!timer_lateness) co_return;
  const auto fired = *timer;
  cold_->timers.advance(fired, now);
  if (!fired.second.should_fire(now)) co_return;
  auto hook = run_hook("on_timer()", [&](context& ctx) { return object_->on_timer(ctx, fired.first); });
  co_await std::move(hook);
}

task<> activation::run_record_work(std::uint64_t now) {
  const auto* const earliest = record_.reminders.earliest();
  if (has_expired()) {
    delete_actor();
  } else if (earliest != nullptr && earliest->second.next_attempt() <= now) {
    co_await fire_reminder(now);
  } else if (record_.is_empty() && record_due_ != 0 && record_due_ <= now) {
    storage::row deletion{runtime_.service, key_.text};
    co_await save_row(std::move(deletion));
    set_record({});
  } else {
    changes();  // every commit advances the outbox
  }
}

// --- Reminders -----------------------------------------------------------------------------------------

task<> activation::fire_reminder(std::uint64_t now) {
  auto& reminders = changes().reminders;
  auto& due = *reminders.by_name.find(record_.reminders.earliest()->first);
  const bool is_first_attempt = due.second.retry.attempts == 0;
  if (is_first_attempt && !due.second.should_fire(now)) co_return reminders.advance(due, now);
  const bool was_interrupted = due.second.retry.is_unfinished();
  due.second.retry.begin_attempt(now, runtime_.options);
  const timer_set::entry fired = due;
  const auto subject = "reminder '" + escape_control_characters(fired.first) + "'";
  co_await commit_turn();
  if (fired.second.retry.is_dead) co_return report_dead_letter(subject, fired.second.retry);
  // If the reminder crashes its node, this is the only line that names the cause.
  if (was_interrupted)
    runtime_.log_error("starting attempt " + std::to_string(fired.second.retry.attempts) + " of " + subject +
                       " of " + name() + "; the previous attempt did not finish");

  std::exception_ptr thrown;
  std::string reason;
  try {
    co_return co_await run_reminder_hook(fired, now);
  } catch (...) {
    thrown = std::current_exception();
    reason = "the hook " + describe_current_exception();
  }
  roll_back();
  if (!end_reason_ && record_.reminders.contains(fired)) {
    auto retry = fired.second.retry;
    retry.fail_attempt(reason, runtime_.reminder_time(), runtime_.options);
    changes().reminders.by_name.at(fired.first).retry = retry;
    co_await commit_turn();
    if (retry.is_dead) report_dead_letter(subject, retry);
  }
  std::rethrow_exception(thrown);
}

task<> activation::run_reminder_hook(const timer_set::entry& fired, std::uint64_t now) {
  // The object is created only after the attempt has been committed, so that a crash in its constructor or in
  // `on_activate` counts too.
  if (!object_) co_await activate();
  if (!record_.reminders.contains(fired)) co_return;  // `on_activate` has cancelled it
  ++counters_.reminders;
  if (fired.second.retry.attempts == 1)
    counters_.reminder_lateness.record(
        std::chrono::microseconds(std::max(runtime_.reminder_time(), fired.second.due) - fired.second.due));
  const reminder firing{fired.first, fired.second.payload, fired.second.retry.attempts};
  auto hook = run_hook("on_reminder()", [&](context& ctx) { return object_->on_reminder(ctx, firing); });
  co_await std::move(hook);
  changes().reminders.advance(fired, now);
  co_await commit_turn();
}

void activation::report_dead_letter(const std::string& subject, const retry_state& retry) {
  ++counters_.dead_letters;
  runtime_.log_error(subject + " of " + name() + " is a dead letter after attempt " +
                     std::to_string(retry.attempts) + ": " + escape_control_characters(retry.last_error));
}

// --- Messages ------------------------------------------------------------------------------------------

void activation::act_on(const message_outbox::effects& committed) {
  counters_.messages_sent += committed.delivered;
  for (const auto& message : committed.dead) report_dead_letter(message.name(), message.retry);
  if (cold_) cold_->deliveries.remove_if([](const task<>& delivery) { return delivery.done(); });
  for (const auto& message : committed.started)
    cold_fields().deliveries.emplace_back(run_delivery(message)).start();
}

task<> activation::run_delivery(durable_message message) {
  auto attempt = deliver(std::move(message), runtime_.service + '\0' + key_.text, runtime_.channel);
  auto outcome = co_await std::move(attempt);
  cold_->outcomes.push_back(std::move(outcome));
  runtime_.on_alarm_changed(*this);
}

}  // namespace troupe::virtual_actors
