#include "virtual_actors/activation/activation.hpp"

#include <algorithm>
#include <exception>
#include <stdexcept>
#include <utility>

#include <troupe/detail/api/exception_message.hpp>
#include <troupe/ids.hpp>

#include "api/background_tasks.hpp"
#include "api/context_switch.hpp"
#include "api/handler_host.hpp"
#include "api/idempotency_keys.hpp"
#include "api/time_limit.hpp"
#include "api/tracer.hpp"
#include "base/escape.hpp"
#include "virtual_actors/ownership/receiver_directory.hpp"
#include "virtual_actors/ownership/shard_ownership.hpp"
#include "virtual_actors/records/old_fields.hpp"
#include "virtual_actors/records/stored_row.hpp"
#include "wire/annotations.hpp"

namespace troupe::virtual_actors {

namespace {

constexpr std::size_t max_reminder_name_bytes = 1024;
constexpr std::size_t migration_batch_bytes = 4 << 20;

flat_struct encode(const detail::state_value& value) {
  return flat_struct::written_by([&](auto target) { value.write(target); });
}

/// Returns true if programs with a lower `$Troupe.version` may still use the data.
bool keeps_old_fields(const runtime_context& runtime) {
  return runtime.state_version != 0 && runtime.state_version > wire::min_state_version(runtime.actors.state);
}

/// Throws if `update_old_fields`, which has turned `written` into `updated`, has overwritten a change.
void check_old_fields(actor_storage& stored, const flat_struct& written, const flat_struct& updated) {
  const auto field =
      find_overwritten_field(*stored.runtime().actors.state, stored.head().state, written, updated);
  if (field.empty()) return;
  const auto message = stored.name() + " has changed the field '" + field +
                       "', which update_old_fields() then overwrites; change the new field instead";
  stored.runtime().log_error(message);  // A gateway hides the message from its clients.
  throw framework_error(code::failed_precondition, message);
}

/// Completes at the deadline of `hook`, which may be extended meanwhile.
task<> wait_for_deadline(const background_state& hook) {
  co_await detail::detach_from_cancellation();
  for (time_point deadline{}; std::exchange(deadline, hook.deadline) != hook.deadline;)
    co_await sleep(deadline - runtime::now());
}

rpc::trace_position running_trace() {
  const auto* const running = detail::handler_scope::current;
  return running != nullptr ? detail::context_access::trace_position(*running) : rpc::trace_position();
}

/// Starts the span of one firing of a reminder, and makes it the parent of the work in `ctx`. A reminder that
/// fires once continues the trace that has set it. One that repeats would make that trace endless, so each
/// firing starts a trace that links to it.
trace_span trace_firing(const context& ctx, const std::string& subject, const scheduled_timer& timer) {
  auto& spans = *detail::context_access::host(ctx).telemetry().spans;
  auto link = timer.origin.trace;
  link.span = timer.origin.parent_span;
  auto span = timer.period == 0 && !timer.has_set_itself ? spans.start_span(subject, timer.origin)
                                                         : spans.start_span(subject, {}, link);
  detail::context_access::background(ctx).origin = tracer::position_below(span);
  return span;
}

auto earliest_timer(const std::map<std::string, scheduled_timer>& timers) {
  return std::ranges::min_element(timers, {}, [](const auto& timer) { return timer.second.due; });
}

bool is_about_messages(const storage::entry& due) {
  return kind_of_entry(due.name) == entry_kind::message || kind_of_entry(due.name) == entry_kind::hold;
}

bool is_about_calls(const storage::entry& due) {
  return kind_of_entry(due.name) == entry_kind::call || kind_of_entry(due.name) == entry_kind::keyed_call;
}

std::string describe_reminder(const std::string& entry) {
  return "reminder '" + escape_control_characters(entry.substr(1)) + "'";
}

/// Stages the next occurrence of a reminder that was fired or skipped at `now`.
void advance_reminder(actor_storage& stored, const std::string& name, scheduled_timer timer,
                      std::uint64_t now) {
  timer.advance(now) ? put_reminder(stored, name, timer) : stored.stage().own.erase(name_range::only(name));
}

}  // namespace

result<void> check_actor_key(const actor_key& key) {
  if (key.text.empty())
    return error{code::invalid_argument,
                 "the actor key is empty; set the parameter that identifies the actor. The integer 0 counts "
                 "as empty, unless the schema gives the key the default `= 0`"};
  if (key.text.size() <= actor_key::max_bytes) return {};
  return error{code::invalid_argument, "the actor key has " + std::to_string(key.text.size()) +
                                           " bytes, but the limit is " +
                                           std::to_string(actor_key::max_bytes)};
}

activation::activation(const runtime_context& runtime, actor_key key, sharding::shard shard_id,
                       sharding::term owner_term)
    : storage_(runtime, *this, std::move(key), shard_id, owner_term) {}

activation::~activation() {
  // Destroy the spawned tasks first, because they refer to the user's object. Destroy the object next,
  // because it refers to the other members.
  const detail::discard_scope scope;
  end_guard();
  if (cold_) cold_->spawned.clear();
  object_.reset();
}

activation::cold_state& activation::cold_fields() {
  if (!cold_) cold_ = std::make_unique<cold_state>();
  return *cold_;
}

message_delivery& activation::messages() {
  auto& created = cold_fields().messages;
  if (!created)
    created = std::make_unique<message_delivery>(storage_, [this] { runtime().on_alarm_changed(*this); });
  return *created;
}

void activation::require_turn(const char* operation) const {
  if (starting_ == start_step::constructor)
    throw framework_error(code::failed_precondition, "the constructor of " + name() + " cannot " + operation +
                                                         "; use on_activate() instead");
  if (scheduling.is_busy) return;
  throw framework_error(code::failed_precondition,
                        name() + " can " + operation + " only in a handler or a hook");
}

void activation::on_sealed(const staged_changes& changes) {
  if (!changes.inbox.empty()) messages();
  if (!cold_ && std::ranges::none_of(changes.own.puts(), [](const auto& put) { return put.second.due != 0; }))
    return;
  cold_fields().due.on_sealed(changes.own);
  if (cold_->messages) cold_->messages->on_sealed(changes);
  if (changes.own.touches(cold_->firing_reminder)) cold_->firing_reminder.clear();
  notify_update();
}

// A stream must check the lease before it sends what a commit has released.
void activation::before_gates() {
  if (end_reason() && running_hook_ != nullptr) running_hook_->cancel();
  notify_update();
}

void activation::after_gates() {
  if (end_reason() || (cold_ && cold_->messages)) runtime().on_alarm_changed(*this);
}

// --- Hooks ---------------------------------------------------------------------------------------------

task<> activation::run_hook(const char* subject, task_function hook, std::string work) {
  const auto limit = runtime().options.turn_timeout;
  background_state hook_state{.name = work.empty() ? subject : std::move(work),
                              .deadline = time_after(limit)};
  if (const auto admitted = check_quarantine(storage_, hook_state.name); !admitted)
    throw framework_error(code::internal,
                          hook_state.name + " of " + name() + " was not run: " + admitted.error().message);
  const auto ctx = runtime().make_context(hook_state);
  detail::context_access::set_activation(*ctx, this);
  running_hook_ = &hook_state;
  const auto outer_name = std::exchange(scheduling.turn_name, hook_state.name);
  KJ_DEFER(running_hook_ = nullptr; scheduling.turn_name = outer_name);
  // The hook does not inherit the cancellation of a call, because `on_activate` also serves the calls that
  // are queued behind the first one.
  const context_switch in_hook(co_await detail::this_task(), *ctx);
  const auto outcome = co_await detail::race_with_timer(limit, hook(*ctx), wait_for_deadline(hook_state));
  if (!outcome) throw time_limit_error(limit, subject, "hosting.actors.turn_timeout");
  detail::context_access::throw_if_work_was_dropped(*ctx);
  clear_suspect(storage_, hook_state.name);
}

task<> activation::activate() {
  if (has_expired()) {
    delete_actor();
    co_await commit_turn();
  }
  while (storage_.head().is_purging) co_await purge_page();
  co_await run_hook("on_activate()", [this](context& ctx) { return start_object(ctx); });
  co_await commit_turn();
  is_active_ = true;
  notify_update();
}

task<> activation::start_object(context& ctx) {
  KJ_DEFER(starting_ = start_step::none);
  starting_ = start_step::constructor;
  object_ = runtime().actors.make();
  ++storage_.counters().activations;
  if (storage_.head().state_version < runtime().state_version && !storage_.head().is_deleted())
    co_await migrate(ctx);
  starting_ = start_step::on_activate;
  co_await object_->on_activate(ctx);
}

// The migration commits on its own, and keeps the old fields and the stored version. A rollback or a
// corrected release therefore undoes a wrong one. A release that has given up the old fields migrates only
// once.
task<> activation::migrate(context& ctx) {
  starting_ = start_step::on_migrate;
  co_await object_->on_migrate(ctx, storage_.head().state_version);
  // Converting default values must not make `state::exists` true.
  if (transaction_ && transaction_->state == transaction::state_change::edited && !storage_.head().state &&
      encode(state()).bytes() == encode(*runtime().actors.make_state()).bytes())
    mark_cleared();
  if (!keeps_old_fields(runtime())) storage_.stage().head.state_version = runtime().state_version;
  co_await commit_turn();
}

task<> activation::continue_migration(bool has_advanced) {
  const bool has_batch = transaction_ && transaction_->items.uncommitted_bytes >= migration_batch_bytes;
  if (has_batch) co_await commit();
  if (!has_batch && !has_advanced) co_return;
  scheduling.migrated_at = runtime().now();
  running_hook_->deadline = time_after(runtime().options.turn_timeout);
}

task<> activation::deactivate(const char* reason) {
  try {
    if (object_ && !end_reason()) {
      co_await run_hook("on_deactivate()", [this](context& ctx) { return object_->on_deactivate(ctx); });
      co_await commit_turn();
    }
  } catch (...) {
    runtime().log_error("on_deactivate() of '" + escape_control_characters(key().text) + "' " +
                        describe_current_exception());
    roll_back();
  }
  co_await settle();
  end(reason);
}

task<> activation::settle() {
  co_await detail::detach_from_cancellation();
  co_await wait_for_gate(gate());
  while (scheduling.unsent_responses > 0 && !end_reason()) co_await signals().wait_for_update();
}

void activation::spawn(task_function work) {
  auto checked = [this, work = std::move(work)](context& ctx) { return run_spawned(work, ctx); };
  cold_fields().spawned.push_back(run_hook("a background task", std::move(checked)));
}

// A task can capture the reference that `edit` has returned in an earlier turn. No commit would save its
// writes.
task<> activation::run_spawned(const task_function& work, context& ctx) {
  if (runtime().actors.make_state == nullptr) co_return co_await work(ctx);
  const auto before = encode(state());
  const auto version = storage_.head().state.owner();
  co_await work(ctx);
  const bool has_committed = storage_.head().state.owner() != version;
  if (has_committed || (transaction_ && transaction_->state != transaction::state_change::none) ||
      encode(state()).bytes() == before.bytes())
    co_return;
  changes().state = transaction::state_change::edited;  // so that the rollback restores it
  throw std::logic_error(
      "the task has changed the state through a reference from an earlier turn; call edit() in the task");
}

// --- The state -----------------------------------------------------------------------------------------

activation::transaction& activation::changes() {
  require_turn("change its state, reminders and messages");
  if (is_read_only_)
    throw framework_error(code::failed_precondition,
                          "a readOnly method of " + name() +
                              " tried to change its state, reminders or messages; remove "
                              "$Troupe.idempotency(readOnly) from the method");
  if (!transaction_) transaction_ = std::make_shared<transaction>(storage_);
  return *transaction_;
}

read_view activation::view() const {
  using access = detail::context_access;
  const auto* const running = detail::handler_scope::current;
  const bool is_interleaved =
      running != nullptr && access::activation_of(*running) != access::any_activation_of(*running);
  return is_interleaved ? read_view::finished_turns : read_view::current_turn;
}

detail::state_value& activation::state() {
  if (starting_ == start_step::constructor)
    require_turn("read its state, which may not have been migrated yet");
  return state_.current(runtime().actors, storage_.head().state);
}

std::shared_ptr<detail::state_value> activation::edit_state() {
  auto& value = state();
  changes().state = transaction::state_change::edited;
  return {transaction_, &value};
}

bool activation::has_state() const {
  if (view() == read_view::current_turn && transaction_ &&
      transaction_->state != transaction::state_change::none)
    return transaction_->state == transaction::state_change::edited;
  return static_cast<bool>(storage_.head().state);
}

void activation::delete_actor() {
  if (starting_ != start_step::none)
    throw framework_error(
        code::failed_precondition,
        name() + " cannot be deleted while it is being activated; clear its state and collections instead");
  changes().deletes_actor = true;
}

// --- Calls ---------------------------------------------------------------------------------------------

wire::waiting_turn activation::identify_turn() {
  auto actor_name = name();
  if (scheduling.turn_id == 0) {
    const auto seed = mix(runtime().self.value ^ runtime().wall_micros()) + ++identified_turns_;
    scheduling.turn_id = hash_of(actor_name.data(), actor_name.size(), seed) | 1;
  }
  return {scheduling.turn_id, std::move(actor_name), scheduling.is_handed_off};
}

task<result<std::optional<logged_call>>> activation::find_earlier_attempt(const call_identity& identity) {
  auto earlier = co_await check_call(storage_, identity);
  if (earlier && !*earlier && identity.lost_attempts > 0)
    if (const auto* const unsaved = unsaved_.find(identity)) *earlier = *unsaved;
  if (earlier && *earlier) ++storage_.counters().duplicate_calls;
  co_return earlier;
}

std::shared_ptr<runtime::repeat_guard> activation::repeat_guard() {
  if (call_ == nullptr || !call_->may_be_repetition()) return nullptr;
  auto& guard = cold_fields().guard;
  if (!guard && !has_committed_early_) guard = std::make_shared<nested_call_guard>(storage_, *call_);
  return guard;
}

std::string activation::name_stored_work() {
  if (is_delivery_)
    return join_unambiguously({runtime().service, key().text, messages().describe_delivery()});
  return cold_ ? cold_->firing_name : std::string();
}

std::exception_ptr activation::find_refusal() const {
  return cold_ && cold_->guard ? cold_->guard->refusal() : nullptr;
}

void activation::end_guard() {
  if (cold_ && cold_->guard) std::exchange(cold_->guard, nullptr)->end();
}

crash_recorder activation::make_crash_recorder(const context& ctx, bool is_for_callback) {
  const bool is_hook = !detail::context_access::has_request(ctx);
  if (is_hook && running_hook_ == nullptr) return nullptr;
  const bool is_message = is_delivery_ && detail::context_access::activation_of(ctx) != nullptr;
  const auto work = is_hook      ? running_hook_->name
                    : is_message ? messages().describe_delivery()
                                 : name_of_call(ctx);
  return crash_recorder_for(storage_, is_for_callback ? name_of_callback(work) : work);
}

bool is_first_call_after_deaths(activation& actor) {
  return actor.scheduling.calls == 1 &&
         actor.storage().runtime().ownership->assignment_of(actor.shard()).previous_death != 0;
}

task<result<void>> activation::screen_call(std::string work, std::optional<duration> retry_age) {
  auto age = retry_age.value_or(0s);
  // A client may be repeating a call that has timed out during an earlier failover. Only the first call and
  // the first retry are treated like that, so that the others can share commits.
  const bool is_first_retry = retry_age && !std::exchange(has_seen_retry_, true);
  if (is_first_retry || is_first_call_after_deaths(*this)) age += suspect::quarantine_time;
  const auto now = runtime().store_time();
  const auto admitted = co_await screen_work(storage_, work, now - std::min(to_micros(age), now));
  if (admitted && !storage_.head().suspects.empty()) cold_fields().suspect_call = std::move(work);
  co_return admitted;
}

task<bool> activation::begin_delivery(std::uint64_t token) {
  commit_deadline_ = messages().accept(token);
  if (commit_deadline_ == 0) co_return false;
  if (!object_) co_await activate();
  co_return is_delivery_ = true;
}

// Even a call that changes nothing is saved if an earlier attempt may still commit. The save makes that
// attempt's compare-and-set fail, so that attempt cannot take effect after this one has responded.

task<> activation::complete_call(capnp::AnyPointer::Reader results, rpc::response_metadata metadata) {
  if (is_delivery_) co_return messages().record_success();
  if (const auto refusal = find_refusal()) std::rethrow_exception(refusal);
  if (cold_) clear_suspect(storage_, cold_->suspect_call);
  if (call_ == nullptr) co_return;
  logged_call call{*call_, call_outcome::COMPLETED, flat_struct::copy_of(results), std::move(metadata)};
  if (!has_changes() && !call_->may_be_repetition()) co_return unsaved_.add(std::move(call));
  if (const auto storable = check_storable(call.results, "results"); !storable)
    throw framework_error(storable.error().code, name() + ": " + storable.error().message);
  co_await record_call(storage_, std::move(call));
}

task<std::exception_ptr> activation::fail_call() {
  roll_back();
  const auto refusal = find_refusal();
  if (refusal)
    runtime().log_error("a retried call to " + name() + " fails with ABORTED, because it calls " +
                        cold_->guard->refused_target() +
                        ", which is not idempotent; declare it idempotent if it is, or for a virtual actor, "
                        "use send_message() or ctx.idempotency_key()");
  if (end_reason()) co_return refusal;
  if (cold_) clear_suspect(storage_, cold_->suspect_call);
  if (call_ != nullptr && call_->may_be_repetition() && !has_committed_early_)
    co_await record_call(storage_, {*call_, call_outcome::NO_EFFECT});
  co_await commit_turn();
  co_return refusal;
}

task<> activation::fail_delivery(error failure) {
  roll_back();
  if (commit_deadline_ != 0 && !end_reason()) co_await messages().record_failure(failure);
}

void activation::roll_back() {
  scheduling.turn_id = 0;
  if (transaction_ && transaction_->state != transaction::state_change::none) state_.discard_edits();
  transaction_.reset();
  storage_.discard();
}

// --- Commits -------------------------------------------------------------------------------------------

task<> activation::commit() {
  if (const auto* const running = detail::handler_scope::current)
    detail::context_access::throw_if_work_was_dropped(*running);
  if (const auto refusal = find_refusal()) std::rethrow_exception(refusal);
  ++changes().items.revision;
  if (call_ != nullptr) co_await record_call(storage_, {*call_, call_outcome::PARTIAL});
  co_await resolve_changes();
  if (is_delivery_) messages().record_early_commit();
  storage_.stage();
  seal_changes();
  has_committed_early_ = call_ != nullptr;
  co_await storage_.wait_until_durable();
  if (!find_refusal()) end_guard();
}

task<> activation::commit_turn() {
  scheduling.turn_id = 0;  // the handler or hook no longer waits for its calls
  if (transaction_ && !(transaction_->reminders_if_absent.empty() && transaction_->receivers.empty()))
    co_await resolve_changes();
  seal_changes();
  transaction_.reset();
}

task<> activation::resolve_changes() {
  while (!transaction_->reminders_if_absent.empty()) {
    auto reminder = transaction_->reminders_if_absent.extract(transaction_->reminders_if_absent.begin());
    const auto existing = co_await storage_.get(reminder.key());
    if (!existing) put_reminder(storage_, reminder.key(), reminder.mapped());
  }
  while (!transaction_->receivers.empty()) {
    const auto service = *transaction_->receivers.begin();
    const auto is_shared = co_await runtime().receivers->shares_store(service);
    if (!is_shared) end(is_shared.error().message);
    storage_.require_usable();
    if (!*is_shared)
      throw framework_error(code::unavailable,
                            name() + " cannot send a message to " + service +
                                ", because no replica of it has used this actor store; start that "
                                "service, and give both services the same store");
    transaction_->receivers.erase(service);
  }
}

void activation::seal_changes() {
  // A change makes this version's fields the source of all others. A newer version must then migrate again.
  if (storage_.head().state_version != runtime().state_version && transaction_ &&
      (transaction_->state != transaction::state_change::none || transaction_->edits_items) &&
      starting_ != start_step::on_migrate)
    storage_.stage().head.state_version = runtime().state_version;
  flat_struct written;  // the state before `update_old_fields`
  if (transaction_ && transaction_->state == transaction::state_change::edited && object_ &&
      starting_ != start_step::on_migrate && keeps_old_fields(runtime())) {
    written = encode(state());
    object_->troupe_update_old_fields();
  }
  if (transaction_) transaction_->items.flush(name_range::starting_with(entry_name(entry_kind::item)));
  if (transaction_ && transaction_->state != transaction::state_change::none) {
    auto next = state_.encode(transaction_->state == transaction::state_change::cleared);
    if (const auto storable = check_storable(next, "a state"); !storable)
      throw framework_error(storable.error().code, name() + ": " + storable.error().message);
    if (written) check_old_fields(storage_, written, next);
    auto& head = storage_.stage().head;
    head.state = std::move(next);
    state_.on_sealed(head.state);
  }
  if (transaction_) transaction_->items.apply_retention(), transaction_->items.uncommitted_bytes = 0;
  if (transaction_ && transaction_->deletes_actor) storage_.stage().head.delete_contents();
  // If this node was paused for that long, the call may have run elsewhere, and the actor may have been
  // deleted since. The compare-and-set cannot distinguish that from an actor that never had a row.
  if (storage_.staged() != nullptr && storage_.is_new() && commit_deadline_ != 0 &&
      runtime().store_time() > commit_deadline_)
    end("the call's deadline passed over 5 minutes ago, so another node may have executed it");
  storage_.seal();
  if (transaction_ && transaction_->deletes_actor) is_active_ = false;
}

void activation::end_turn() {
  end_guard();
  roll_back();
  storage_.reap();
  scheduling.turn_name = {};
  call_ = nullptr;
  commit_deadline_ = 0;
  if (cold_) cold_->suspect_call.clear();
  is_read_only_ = is_delivery_ = has_committed_early_ = false;
  if (!is_active_) notify_update();
}

// --- Scheduling work -----------------------------------------------------------------------------------

void activation::set_timer(std::string_view name, std::optional<schedule> timing) {
  require_turn("set a timer");
  if (timing && !runtime().actors.has_timer_hook)
    throw std::logic_error("set_timer() would have no effect; override on_timer() in " + runtime().service);
  auto& timers = cold_fields().timers;
  if (timing)
    timers[std::string(name)] = scheduled_timer::starting(*timing, timer_clock());
  else
    timers.erase(std::string(name));
}

void activation::set_reminder(std::string_view name, std::optional<schedule> timing,
                              std::string_view payload) {
  auto& if_absent = changes().reminders_if_absent;
  if (timing && !runtime().actors.has_reminder_hook)
    throw std::logic_error("set_reminder() would have no effect; override on_reminder() in " +
                           runtime().service);
  if (name.size() > max_reminder_name_bytes || payload.size() > max_value_bytes)
    throw framework_error(code::invalid_argument,
                          "the name of a reminder can have " + std::to_string(max_reminder_name_bytes) +
                              " bytes, and its payload " + format_bytes(max_value_bytes));
  const auto entry = entry_name(entry_kind::reminder, name);
  if (!timing) return if_absent.erase(entry), storage_.stage().own.erase(name_range::only(entry));
  auto timer = scheduled_timer::starting(*timing, runtime().store_time(), payload);
  timer.origin = running_trace();
  timer.has_set_itself = cold_ && cold_->firing_reminder == entry;
  // Ignore an attempt by `on_activate` to reschedule an existing reminder. If the actor was loaded in order
  // to fire that reminder, the reminder would be postponed every time and never fire.
  if (starting_ == start_step::on_activate)
    if_absent.emplace(entry, std::move(timer));
  else
    put_reminder(storage_, entry, timer);
}

void activation::send_message(router::outgoing_call& message, duration delay) {
  auto& receivers = changes().receivers;
  if (!message.spec.trace) {  // The call was made without a context.
    const auto origin = running_trace();
    message.spec.trace = origin.trace;
    message.spec.local_parent_span = origin.parent_span;
  }
  const auto now = runtime().store_time();
  // The numbers follow the clock, so that they keep growing if the actor is deleted and created again.
  const auto number = std::max(storage_.head(read_view::current_turn).last_message_number + 1, now);
  const auto stored =
      durable_message::from_call(message, {name(), runtime().node_name, runtime().node_principal}, number);
  if (!stored) throw framework_error(stored.error().code, name() + " " + stored.error().message);
  auto receiver = message.key_of(message.params().asReader());
  if (const auto valid = check_actor_key(receiver); !valid)
    throw application_error(valid.error().code, "cannot send a message: " + valid.error().message);
  const auto& service = *receivers.emplace(message.spec.service_name).first;
  auto& staged = storage_.stage();
  staged.head.last_message_number = number;
  staged.sent.push_back({delay > 0s ? service : service + std::string(inbox_suffix), std::move(receiver.text),
                         stored->name_as(entry_kind::message), sharding::shard_of(*message.spec.affinity),
                         delay > 0s ? now + to_micros(delay) : number, stored->serialize()});
}

void activation::set_expiry(std::optional<duration> delay) {
  changes();
  if (delay && *delay < 0s)
    throw framework_error(
        code::invalid_argument,
        "the expiry of " + name() +
            " is negative, perhaps after an overflow; to delete it now, use delete_actor()");
  storage_.stage().head.expires_at = delay ? runtime().store_time() + to_micros(*delay) : 0;
}

bool activation::has_expired() const {
  return storage_.head().expires_at != 0 && storage_.head().expires_at <= runtime().store_time();
}

void activation::expect_entry(std::uint64_t due) {
  due != 0 ? cold_fields().due.expect(due) : messages().expect_messages();
}

time_point activation::alarm_of(work_source source) const {
  // The delay is capped at one day. The alarm is recomputed when it fires.
  const auto alarm_for = [this](std::uint64_t due, std::uint64_t clock) {
    if (due <= clock) return time_point();
    return runtime().now() + std::chrono::microseconds(std::min(due - clock, to_micros(24h)));
  };
  if (source == work_source::inbox)
    return cold_->messages && cold_->messages->has_work() ? time_point() : never;
  if (source == work_source::timers)
    return cold_->timers.empty() ? never
                                 : alarm_for(earliest_timer(cold_->timers)->second.due, timer_clock());
  const auto* const next = cold_->due.front();
  const bool must_wait =
      next != nullptr && is_about_messages(*next) && cold_->messages && cold_->messages->is_delivering();
  return must_wait || cold_->due.next_due() == 0 ? never
                                                 : alarm_for(cold_->due.next_due(), runtime().store_time());
}

time_point activation::next_alarm() const {
  if (end_reason() || (cold_ && !cold_->spawned.empty())) return runtime().now();
  if (!cold_) return never;
  const auto earliest = std::min(
      {alarm_of(work_source::timers), alarm_of(work_source::due_entries), alarm_of(work_source::inbox)});
  return earliest == time_point() ? runtime().now() : earliest;
}

activation::background_work activation::pending_work() const {
  const bool has_streams = scheduling.interleaved_calls > 0;
  if (!cold_) return {.is_resumable = !has_streams};
  return {.next_stored_alarm = alarm_of(work_source::due_entries),
          .bytes = cold_->due.page_bytes() + (cold_->messages ? cold_->messages->page_bytes() : 0),
          .is_resumable = !has_streams && cold_->timers.empty() && cold_->spawned.empty()};
}

// --- Running work --------------------------------------------------------------------------------------

task<> activation::run_next_due() {
  if (!cold_) co_return;
  if (!cold_->spawned.empty()) {
    auto work = std::move(cold_->spawned.front());
    cold_->spawned.pop_front();
    co_return co_await std::move(work);
  }
  // The sources take turns, so that one that is always due cannot starve the others.
  constexpr int source_count = 3;
  auto& source = cold_->last_source;
  for (int i = 0; i < source_count; ++i) {
    source = static_cast<work_source>((static_cast<int>(source) + 1) % source_count);
    if (alarm_of(source) != time_point()) continue;
    auto running = source == work_source::timers  ? fire_timer()
                   : source == work_source::inbox ? messages().advance()
                                                  : run_due_entry();
    co_return co_await std::move(running);
  }
}

task<> activation::fire_timer() {
  const auto now = timer_clock();
  auto& timers = cold_->timers;
  const auto name = earliest_timer(timers)->first;
  const bool should_fire = timers.at(name).should_fire(now);
  if (!timers.at(name).advance(now)) timers.erase(name);
  if (!should_fire) co_return;
  co_await run_hook(
      "on_timer()", [&](context& ctx) { return object_->on_timer(ctx, name); },
      "timer '" + escape_control_characters(name) + "'");
}

task<> activation::run_due_entry() {
  if (has_expired()) co_return delete_actor();
  if (storage_.head().is_purging) co_return co_await purge_page();
  auto& due = cold_->due;
  if (due.front() == nullptr) co_await due.refill(storage_);
  if (due.front() == nullptr || alarm_of(work_source::due_entries) != time_point()) co_return;
  const auto now = runtime().store_time();
  auto entry = due.take();
  const auto kind = kind_of_entry(entry.name);
  task<> work;
  if (is_about_messages(entry))
    work = messages().run_due(std::move(entry));
  else if (kind == entry_kind::reminder)
    work = fire_reminder(std::move(entry), now);
  else if (kind == entry_kind::cleanup)
    work = clean_up(now);
  else if (is_about_calls(entry))
    work = forget_expired_calls(std::move(entry));
  else  // A later release may know the kind.
    co_return storage_.stage().own.put(entry.name, {now + to_micros(1h), entry.bytes});
  co_await std::move(work);
}

task<> activation::purge_page() {
  bool has_more = false;
  for (const auto kind : {entry_kind::dead_letter, entry_kind::reminder, entry_kind::item})
    has_more |= co_await erase_page(storage_, name_range::starting_with(entry_name(kind)));
  storage_.stage().head.is_purging = has_more;
  storage_.seal();
  co_await storage_.wait_until_durable();
}

task<> activation::forget_expired_calls(storage::entry first) {
  co_await forget_calls(storage_, first);
  for (auto& due = cold_->due; due.front() != nullptr && is_about_calls(*due.front());) {
    const auto next = due.take();
    co_await forget_calls(storage_, next);
  }
}

task<> activation::clean_up(std::uint64_t now) {
  using row_action = staged_changes::row_action;
  auto action = row_action::tidy;
  const auto name = entry_name(entry_kind::cleanup);
  if (const auto removal = storage_.head().removal_time(); removal != 0 && removal <= now) {
    co_await storage_.wait_until_durable();
    storage::entry_query other_entries{.range = {.end = name}, .limit = 1};
    const auto page = co_await storage_.read(other_entries, 1);
    // The last page of garbage may leave nothing, and the row must then get another cleanup.
    if (std::ranges::none_of(storage_.head().sweeps, &collection_sweep::has_garbage))
      action = page.entries.empty() ? row_action::remove : row_action::keep;
  }
  auto& changes = storage_.stage();
  changes.action = action;
  changes.head.cleanup_at = 0;
  changes.own.erase(name_range::only(name));
  std::erase_if(changes.head.suspects, [now](const suspect& known) { return known.expires_at() <= now; });
  if (action != row_action::remove) co_await sweep_collections(storage_, now);
  storage_.seal();
  co_await storage_.wait_until_durable();
}

// --- Reminders -----------------------------------------------------------------------------------------

void put_reminder(actor_storage& stored, std::string name, const scheduled_timer& timer) {
  const auto next_attempt =
      std::clamp<std::uint64_t>(std::max(timer.due, timer.retry.not_before), 1, held_due - 1);
  auto& changes = stored.stage();
  changes.own.put(std::move(name), {timer.retry.is_dead ? dead_letter_due : next_attempt, timer.serialize()});
  changes.head.may_have_entries = true;
}

bool activation::is_firing_unchanged() const {
  const auto& name = cold_->firing_reminder;
  return !name.empty() && (storage_.staged() == nullptr || !storage_.staged()->own.touches(name));
}

task<> activation::fire_reminder(storage::entry due, std::uint64_t now) {
  const auto subject = describe_reminder(due.name);
  auto timer = scheduled_timer::parse(due.bytes);
  if (!timer) {
    storage_.stage().own.put(due.name, {dead_letter_due, due.bytes});
    co_return report_dead_letter(storage_, subject, {.last_error = timer.error().message});
  }
  auto& retry = timer->retry;
  if (retry == retry_state() && !timer->should_fire(now))
    co_return advance_reminder(storage_, due.name, *timer, now);
  const auto save_retry_state = [&] {
    put_reminder(storage_, due.name, *timer);
    if (retry.is_dead) report_dead_letter(storage_, subject, retry);
  };
  const bool may_run = co_await begin_retry(storage_, retry, subject, due.due);
  if (!may_run && !retry.is_dead)
    runtime().log_error(subject + " of " + name() + " is postponed: " + retry.last_error);
  if (!may_run) co_return save_retry_state();
  co_await storage_.wait_until_durable();  // A reminder that may still be lost must have no effect.

  cold_->firing_reminder = due.name;
  std::exception_ptr thrown;
  std::string reason;
  try {
    co_return co_await run_reminder_hook(due.name, *timer, now);
  } catch (...) {
    thrown = std::current_exception();
    reason = "the hook " + describe_current_exception();
  }
  roll_back();
  if (is_firing_unchanged()) {
    retry.fail_attempt(reason, runtime().store_time(), runtime().options);
    save_retry_state();
  }
  clear_suspect(storage_, subject);
  if (!end_reason()) storage_.seal();
  std::rethrow_exception(thrown);
}

task<> activation::run_reminder_hook(const std::string& name, scheduled_timer timer, std::uint64_t now) {
  const auto subject = describe_reminder(name);
  if (!object_) co_await activate();
  if (!is_firing_unchanged()) co_return clear_suspect(storage_, subject);  // `on_activate` has cancelled it
  auto& counters = storage_.counters();
  ++counters.reminders;
  if (timer.retry.attempts == 1)
    counters.reminder_lateness.record_duration(
        std::chrono::microseconds(std::max(runtime().store_time(), timer.due) - timer.due));
  const reminder firing{name.substr(1), timer.payload, timer.retry.attempts};
  const auto fire = [&](context& ctx) -> task<> {
    cold_->firing_name = join_unambiguously({runtime().service, key().text, name, std::to_string(timer.due)});
    KJ_DEFER(cold_->firing_name.clear());
    auto span = trace_firing(ctx, subject, timer);
    if (span.is_recording()) span.set_attribute("troupe.actor", this->name());
    co_await object_->on_reminder(ctx, firing);
  };
  co_await run_hook("on_reminder()", fire, subject);
  if (is_firing_unchanged()) advance_reminder(storage_, name, std::move(timer), now);
  co_await commit_turn();
}

// --- Waiting for changes -------------------------------------------------------------------------------

void activation::notify_update() {
  if (!cold_) return;
  if (end_reason() || !runtime().ownership->leases().has_lease(runtime().now())) cold_->signals.notify_loss();
  cold_->signals.notify_update();
}

detail::permit_awaiter activation::wait_for_change() {
  if (view() == read_view::current_turn)
    throw framework_error(
        code::failed_precondition,
        "a turn of " + name() +
            " waits for a change that only a later turn can make; wait in a streaming or interleaved method");
  return signals().wait_for_update();
}

task<> activation::changed(std::shared_ptr<const void> seen) {
  while (storage_.head().state.owner() == seen) co_await wait_for_change();
}

}  // namespace troupe::virtual_actors
