#include "virtual_actors/activation.hpp"

#include <algorithm>
#include <utility>

#include "api/background_tasks.hpp"
#include "api/time_limit.hpp"
#include "base/escape.hpp"

namespace troupe::virtual_actors {

namespace {

/// Awaiting this lets `source` interrupt the remaining waits of the current task. It does not suspend.
struct use_cancellation_of {
  bool await_ready() const noexcept { return false; }
  bool await_suspend(std::coroutine_handle<task<>::promise_type> frame) const noexcept {
    frame.promise().set_cancellation(source);
    return false;
  }
  void await_resume() const noexcept {}

  const context* source;
};

}  // namespace

activation::activation(const runtime_context& runtime, actor_totals& counters, actor_key key,
                       sharding::shard shard_id, sharding::term owner_term)
    : runtime_(runtime), counters_(counters), key_(std::move(key)), shard_(shard_id), term_(owner_term) {}

activation::~activation() {
  // Destroy the spawned tasks first, because they refer to the user's object. Destroy the object next,
  // because it refers to the other members.
  if (cold_) cold_->spawned.clear();
  object_.reset();
}

std::string activation::name() const {
  return runtime_.service + " '" + escape_control_characters(key_.text) + "'";
}

void activation::end(std::string reason) {
  if (!end_reason_) end_reason_ = std::make_unique<std::string>(std::move(reason));
  if (cold_ && cold_->running_hook != nullptr) cold_->running_hook->cancel();
}

activation::cold_state& activation::cold_fields() {
  if (!cold_) cold_ = std::make_unique<cold_state>();
  return *cold_;
}

void activation::require_turn(const char* operation) const {
  if (scheduling.is_busy) return;
  throw framework_error(code::failed_precondition,
                        name() + " can " + operation + " only in a handler or a hook");
}

// --- Hooks ---------------------------------------------------------------------------------------------

task<> activation::run_hook(const char* subject, task_function hook) {
  const auto limit = runtime_.options.hook_timeout;
  background_state hook_state{.deadline = time_after(limit)};
  const auto ctx = runtime_.make_context(hook_state);
  internal::context_access::set_activation(*ctx, this);
  if (cold_) cold_->running_hook = &hook_state;
  KJ_DEFER(if (cold_) cold_->running_hook = nullptr);
  // The hook does not inherit the cancellation of a call, because `on_activate` also serves the calls that
  // are queued behind the first one.
  co_await use_cancellation_of{ctx.get()};
  auto run = run_within(limit, hook(*ctx), subject, "hosting.actors.hook_timeout");
  co_await std::move(run);
}

task<> activation::deactivate() {
  return run_hook("on_deactivate()", [this](context& ctx) { return object_->on_deactivate(ctx); });
}

void activation::spawn(task<> work) {
  spawn([held = std::make_shared<task<>>(std::move(work))](context&) { return std::move(*held); });
}

void activation::spawn(task_function work) {
  cold_fields().spawned.push_back(run_hook("a background task", std::move(work)));
}

// --- State ---------------------------------------------------------------------------------------------

task<result<void>> activation::load() {
  storage::row query{runtime_.service, key_.text};
  const auto stored_row = co_await runtime_.load(query);
  if (!stored_row) co_return stored_row.error();
  if (stored_row->version == 0) co_return result<void>();
  auto parsed = actor_record::parse(stored_row->bytes);
  if (!parsed) co_return parsed.error();
  if (runtime_.options.consistency != consistency::none && parsed->get().getTerm() > term_)
    co_return error{code::unavailable,
                    "this node no longer owns the actor: a newer owner has already saved the actor's state"};
  record_ = std::move(*parsed);
  version_ = stored_row->version;
  if (stored_row->due != 0) cold_fields().reminders = record_.reminders();
  co_return record_.check_type(*runtime_.actors.state);
}

task<> activation::activate() {
  object_ = runtime_.actors.make(key_, *this);
  object_->activation_ = this;
  ++counters_.activations;
  auto hook = run_hook("on_activate()", [this](context& ctx) { return object_->on_activate(ctx); });
  co_await std::move(hook);
  is_active_ = true;
}

task<> activation::save(const std::function<void(capnp::AnyPointer::Builder)>& change) {
  require_turn("save");
  capnp::MallocMessageBuilder draft(static_cast<capnp::uint>(state_bytes() / sizeof(capnp::word) + 64));
  auto root = draft.initRoot<stored::Actor>();
  root.getState().set(state());
  change(root.getState());
  root.setTerm(term_);
  root.setSavedAt(runtime_.wall_micros());
  root.setSchemaId(runtime_.actors.state->getProto().getId());
  if (cold_) write_reminders(root, cold_->reminders);
  auto new_record = actor_record::from_builder(draft);
  if (!new_record) throw framework_error(new_record.error().code, name() + ": " + new_record.error().message);
  if (cold_) cold_->reminders_changed = false;
  return commit(std::move(*new_record), version_);
}

task<> activation::commit(actor_record new_record, std::uint64_t expected_version) {
  if (end_reason_) throw framework_error(code::unavailable, *end_reason_);
  if (expected_version != version_ || std::exchange(is_saving_, true))
    throw framework_error(
        code::failed_precondition,
        name() + " started two saves concurrently; await each save before starting the next");
  storage::row_update update{{runtime_.service, key_.text, version_ + 1, shard_,
                              earliest_reminder(new_record.get()), std::string(new_record.bytes())},
                             version_};
  const auto outcome = co_await runtime_.save(update);
  is_saving_ = false;
  if (!outcome || *outcome == storage::save_result::conflict) {
    ++(outcome ? counters_.save_conflicts : counters_.failed_saves);
    if (!outcome) runtime_.log_error(outcome.error().message);
    end(outcome ? "save conflict: another owner saved the actor's state first" : outcome.error().message);
    throw framework_error(code::unavailable, *end_reason_);
  }
  ++counters_.saves;
  ++version_;
  superseded_.push_back(std::exchange(record_, std::move(new_record)));
}

void activation::end_turn() {
  if (is_saving_) end("a handler or hook finished while its save was still in progress; co_await the save");
  superseded_.clear();
  if (!has_unsaved_reminders()) return;
  auto unsaved = std::exchange(cold_->reminders, record_.reminders());
  for (auto& [reminder_name, reminder] : cold_->reminders.by_name)
    reminder.not_before = unsaved.by_name[reminder_name].not_before;
  cold_->reminders_changed = false;
}

// --- Timers and reminders ------------------------------------------------------------------------------

void activation::set_timer(std::string_view name, std::optional<schedule> timing) {
  require_turn("set a timer");
  cold_fields().timers.set(name, timing, timer_clock());
}

void activation::set_reminder(std::string_view name, std::optional<schedule> timing) {
  require_turn("set a reminder");
  if (!runtime_.actors.state)
    throw framework_error(code::failed_precondition, "reminders are stored with the actor's state, but " +
                                                         runtime_.service + " does not declare a State type");
  // Ignore an attempt by `on_activate` to reschedule an existing reminder. If the actor was loaded in order
  // to fire that reminder, the reminder would be postponed every time and never fire.
  if (!is_active_ && timing && cold_fields().reminders.by_name.contains(name)) return;
  if (cold_fields().reminders.set(name, timing, runtime_.wall_micros())) cold_->reminders_changed = true;
}

time_point activation::next_alarm() const {
  if (!cold_) return never;
  const auto now = runtime_.now();
  const auto next_due_time = [now](const timer_set& timers, std::uint64_t clock) {
    const auto* const earliest_timer = timers.earliest();
    if (earliest_timer == nullptr) return never;
    const auto remaining = std::max(earliest_timer->second.next_attempt(), clock) - clock;
    // Cap the delay at one day. The alarm is recomputed when it fires.
    return now + std::chrono::microseconds(std::min(remaining, to_micros(24h)));
  };
  if (!cold_->spawned.empty()) return now;
  return std::min(next_due_time(cold_->timers, timer_clock()),
                  next_due_time(cold_->reminders, runtime_.wall_micros()));
}

task<> activation::run_next_due() {
  if (!cold_) co_return;
  if (!cold_->spawned.empty()) {
    auto work = std::move(cold_->spawned.front());
    cold_->spawned.pop_front();
    co_return co_await std::move(work);
  }
  // Run the earliest timer or the earliest reminder, whichever is more overdue, so that a timer that is
  // always due cannot starve the reminders.
  const auto lateness = [](const timer_set& timers, std::uint64_t clock) -> std::optional<std::uint64_t> {
    const auto* const earliest_timer = timers.earliest();
    if (earliest_timer == nullptr || earliest_timer->second.next_attempt() > clock) return std::nullopt;
    return clock - earliest_timer->second.next_attempt();
  };
  const auto now = timer_clock(), wall_now = runtime_.wall_micros();
  const auto timer_lateness = lateness(cold_->timers, now);
  if (lateness(cold_->reminders, wall_now) > timer_lateness) co_return co_await fire_reminder(wall_now);
  if (!timer_lateness) co_return;
  const auto due = *cold_->timers.earliest();
  cold_->timers.advance(due, now);
  if (!due.second.should_fire(now)) co_return;
  auto hook = run_hook("on_timer()", [&](context& ctx) { return object_->on_timer(ctx, due.first); });
  co_await std::move(hook);
}

task<> activation::fire_reminder(std::uint64_t wall_now) {
  const auto due = *cold_->reminders.earliest();
  try {
    if (due.second.should_fire(wall_now)) {
      ++counters_.reminders;
      auto hook =
          run_hook("on_reminder()", [&](context& ctx) { return object_->on_reminder(ctx, due.first); });
      co_await std::move(hook);
    }
  } catch (...) {
    const auto backoff = std::clamp((wall_now - due.second.due) / 2, to_micros(1s), to_micros(1min));
    cold_->reminders.by_name[due.first].not_before = runtime_.wall_micros() + backoff;
    cold_->reminders_changed = true;  // makes `end_turn` undo the failed hook's unsaved reminder changes
    throw;
  }
  if (cold_->reminders.advance(due, wall_now)) cold_->reminders_changed = true;
}

}  // namespace troupe::virtual_actors
