#include "virtual_actors/activation/activation_manager.hpp"

#include <algorithm>
#include <cstddef>
#include <exception>
#include <utility>
#include <vector>

#include <troupe/actor_key.hpp>
#include <troupe/combinators.hpp>
#include <troupe/detail/api/exception_message.hpp>

#include "server/incoming_request.hpp"

namespace troupe::virtual_actors {

namespace {

constexpr const char* caller_gone_reason = "the call was cancelled or its deadline passed";
constexpr duration tick_interval = 50ms;
constexpr duration busy_tick_interval = 5ms;
constexpr std::size_t max_background_tasks = 4096;  // limits the tasks that are suspended at one time
constexpr int background_batch_size = 256;          // the most tasks to start at once, so calls can still run
/// Background work starts only while it has fewer store operations in flight, so calls find short queues.
constexpr std::size_t background_window = 256;

constexpr const char* expired_lease_reason = "the owner could not renew its lease with the store";

task<> wait_for_event(async_event event) {
  co_await detail::detach_from_cancellation();
  co_await event.wait();
}

/// Runs the work of `request`, and waits until all that it may have seen is durable. Never finishes if the
/// activation ends first.
task<> finish_durably(activation& actor, const turn& request) {
  // An interleaved handler changes nothing, and must not outlive its actor even in an uninterruptible
  // section.
  (co_await detail::this_task()).scope = nullptr;
  std::exception_ptr thrown;
  try {
    co_await request.work(actor);
  } catch (...) {
    thrown = std::current_exception();
  }
  if (request.flush_output) request.flush_output();
  co_await wait_for_gate(actor.gate());
  if (actor.end_reason()) co_await std::suspend_always();
  if (request.flush_output) request.flush_output();
  if (thrown) std::rethrow_exception(thrown);
}

/// Waits for a task that has been started and is suspended.
struct join_task {
  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> waiter) const noexcept {
    detail::task_access::frame(*work).promise().set_continuation(waiter);
  }
  void await_resume() const noexcept {}

  task<>* work;
};

/// Waits until `work`, for which `join_task` no longer waits, is outside of its uninterruptible `sections`.
task<> finish_sections(task<>& work, detail::abandon_scope& sections) {
  detail::task_access::frame(work).promise().set_continuation(nullptr);
  return detail::close_scopes({&sections});
}

/// Waits until `work`, a suspended turn of `actor`, has finished. If that takes longer than `limit`, waits
/// for its open `sections`, destroys it, rolls the turn back, logs that and throws `application_error`.
task<> finish_turn(const runtime_context& runtime, activation& actor, task<>& work,
                   detail::abandon_scope& sections, std::optional<duration> limit) {
  if (!limit) co_return co_await join_task{&work};
  for (auto left = *limit; left > 0s;) {
    const auto started = runtime.now();
    const auto finished = co_await with_timeout(left, join_task{&work}).result();
    if (finished) co_return;
    const auto migrated_at = actor.scheduling.migrated_at;
    left = migrated_at > started ? migrated_at + *limit - runtime.now() : 0s;
  }
  co_await finish_sections(work, sections);
  if (work.done()) co_return;
  work = {};
  const auto message = "a handler of " + actor.name() + " did not finish within " + format_duration(*limit) +
                       " (hosting.actors.turn_timeout); its uncommitted changes were discarded";
  runtime.log_error(message);
  co_await actor.fail_call();
  throw framework_error(code::deadline_exceeded, message);
}

/// Throws `application_error` if the current turn of `actor` is waiting for the request of `ctx`.
void reject_call_cycle(const activation& actor, const context& ctx) {
  if (actor.scheduling.turn_id == 0) return;
  const auto turns = waiting_turns_of(ctx);
  const auto first = std::ranges::find(turns, actor.scheduling.turn_id, &wire::waiting_turn::id);
  if (first == turns.end()) return;
  std::string cycle;
  for (auto waiting = first; waiting != turns.end(); ++waiting) cycle += waiting->actor + " -> ";
  throw framework_error(code::failed_precondition,
                        "call cycle: " + cycle + actor.name() +
                            "; an actor runs one call at a time, so use send_message to call back");
}

/// Counts a call's wait for `actor` as queue time, and names the turn ahead of it.
class turn_wait {
 public:
  turn_wait(const activation& actor, context& ctx, time_point now) : actor_(actor), ctx_(ctx), started_(now) {
    detail::context_access::request(ctx).execution.begin_wait(now);
    if (actor.scheduling.waiters.waiter_count() == 0 || ctx.trace().is_sampled())
      turn_ahead_ = actor.scheduling.turn_name.empty() ? "background work" : actor.scheduling.turn_name;
  }
  turn_wait(const turn_wait&) = delete;

  /// If the wait is destroyed instead, the request ends with it.
  void end(time_point now) {
    detail::context_access::request(ctx_).execution.end_wait(now);
    if (turn_ahead_.empty()) return;
    ctx_.set_span_attribute("troupe.turn_ahead", turn_ahead_);
    // Only one of the calls that are queued together logs its wait, unless their traces are sampled.
    if (now - started_ >= 1s)
      ctx_.log().info("waited {} for {}, behind {}", format_duration(now - started_), actor_.name(),
                      turn_ahead_);
  }

 private:
  const activation& actor_;
  context& ctx_;
  const time_point started_;
  std::string turn_ahead_;
};

}  // namespace

task<> run_read(activation& actor, const context& ctx, task<> handler) {
  detail::abandon_scope sections;
  auto running = std::move(handler);  // unlike a parameter, it is destroyed when this coroutine finishes
  running.start_in(sections.nest_in(co_await detail::this_task()));
  if (running.done()) co_return void(detail::take_value(running));
  // A read that has overtaken a waiting turn invites no others, so that reads cannot starve that turn. A
  // read that is suspected of a crash needs a turn of its own.
  auto& state = actor.scheduling;
  const bool invites = detail::context_access::activation_of(ctx) != nullptr &&
                       (state.joined_reads == 0 || state.waiters.waiter_count() == 0) &&
                       std::ranges::all_of(actor.storage().head().suspects, &suspect::is_idle);
  state.inviting_reads += invites;
  KJ_DEFER(state.inviting_reads -= invites);
  if (invites) state.joined_reads += state.waiters.wake_sharers();
  try {
    (void)co_await when_any(join_task{&running}, sleep(ctx.remaining()));
  } catch (const operation_cancelled&) {
    if (!sections.has_open_section()) throw;
  }
  if (!running.done()) co_await finish_sections(running, sections);
  if (!running.done())
    throw framework_error(code::deadline_exceeded,
                          "a read of " + actor.name() + " did not finish by its deadline");
  detail::take_value(running);
}

activation_manager::activation_manager(runtime_context actor_context)
    : runtime_(std::move(actor_context)),
      receivers_(runtime_),
      table_(runtime_),
      coordinator_(runtime_.instance == instance_group::coordinator_instance
                       ? std::make_unique<shard_coordinator>(runtime_, [this] { ownership_.update(); })
                       : nullptr),
      ownership_(runtime_,
                 [this](const std::vector<sharding::shard>& lost, const char* reason) {
                   for (const auto shard : lost) handoffs_.drop_all(shard, reason);
                   schedule_tick_by(runtime_.now());
                 }),
      handoffs_(runtime_, table_, ownership_,
                [this](activation_ptr actor) { start_background_task(deactivate(std::move(actor))); }),
      due_scanner_(runtime_, *this, due_scanner::target::due_entries),
      inbox_scanner_(runtime_, *this, due_scanner::target::inboxes),
      hold_scanner_(runtime_, *this, due_scanner::target::held_messages) {
  runtime_.ownership = &ownership_;
  runtime_.receivers = &receivers_;
  runtime_.on_alarm_changed = [this](activation& actor) { update_alarm(actor, runtime_.now()); };
  schedule_tick_by(runtime_.now());
  runtime_.group->attach(runtime_.instance, *this);
  ownership_.update();  // a snapshot may have been published before `attach`
}

activation_manager::~activation_manager() { runtime_.group->detach(runtime_.instance); }

task<turn_outcome> activation_manager::run_turn(const turn& request, time_point now) {
  auto actor = ownership_.serves(request.shard, now) ? table_.find(request.shard, request.key.text) : nullptr;
  const bool must_wait = !actor || actor->end_reason() != nullptr ||
                         handoffs_.blocks_turn(*actor, request.chain_started) ||
                         std::exchange(actor->scheduling.is_busy, true);
  if (must_wait) {
    auto acquired = co_await acquire(request, now);
    if (auto* const redirect = std::get_if<redirection>(&acquired)) co_return std::move(*redirect);
    actor = std::get<activation_ptr>(std::move(acquired));
    now = runtime_.now();
  }
  actor->scheduling.turn_started = now;
  actor->scheduling.turn_name = request.method;
  actor->storage().set_user(request.has_response ? store_user::call : store_user::background);
  if (request.is_awaited) table_.record_call(*actor, now);

  std::exception_ptr thrown;
  bool must_restart = false;
  try {
    if (auto gate = actor->storage().backpressure()) co_await wait_for_gate(std::move(gate));
    if (actor->object() == nullptr) {
      auto redirect = co_await prepare(*actor, request);
      if (redirect) {
        release(actor);
        co_return std::move(*redirect);
      }
    }
    detail::abandon_scope sections;
    auto work = request.work(*actor);
    work.start_in(sections.nest_in(co_await detail::this_task()));
    if (!work.done()) co_await finish_turn(runtime_, *actor, work, sections, request.time_limit);
    detail::take_value(work);
    if (actor->has_changes()) co_await actor->commit_turn();
  } catch (const restart_service& restart) {
    must_restart = true;
    thrown = std::make_exception_ptr(
        private_error(code::internal, actor->name() + " is being restarted: " + restart.what()));
  } catch (...) {
    thrown = std::current_exception();
  }

  if (must_wait && request.mean_duration != nullptr)
    *request.mean_duration += (runtime_.now() - now - *request.mean_duration) / 4;

  auto outcome = co_await finish(actor, request, must_restart);
  if (thrown && std::holds_alternative<done>(outcome)) std::rethrow_exception(thrown);
  co_return outcome;
}

// Error responses wait too, since they can also reveal state that is stale or not durable.
task<turn_outcome> activation_manager::finish(const activation_ptr& actor, const turn& request,
                                              bool must_restart) {
  const bool is_last_turn = must_restart || !actor->storage().is_loaded() || actor->has_unusable_object();
  auto gate = request.has_response ? actor->gate() : nullptr;
  if (is_last_turn)
    co_await actor->settle();
  else
    release(actor);
  turn_outcome outcome;
  if (gate || actor->end_reason() || (request.has_response && !leases().has_lease(runtime_.now())))
    outcome = co_await confirm(*actor, request, std::move(gate));
  if (is_last_turn) {
    actor->end(actor->has_unusable_object() ? "the actor was deleted or failed to activate"
                                            : "the activation failed");
    release(actor);
    if (request.is_delivery && std::holds_alternative<done>(outcome))
      wake({actor->key().text, actor->shard()});  // for the next message
  }
  co_return outcome;
}

task<turn_outcome> activation_manager::confirm(activation& actor, const turn& request, gate_ptr gate) {
  co_await detail::detach_from_cancellation();
  auto& responses = actor.scheduling.unsent_responses;
  ++responses;
  KJ_DEFER(if (--responses == 0 && actor.scheduling.is_busy) actor.notify_update());
  // The store is not the cause of a timeout if the call has spent most of its time elsewhere.
  const auto* const ctx = request.call_context;
  const bool blames_store =
      ctx != nullptr && 2 * ctx->remaining() > detail::context_access::request(*ctx).head.attempt.remaining;
  const auto patience = blames_store ? ctx->remaining() / 20 * 19 : duration(24h);
  const auto give_up_at = runtime_.now() + patience;
  if (gate) (void)co_await with_timeout(patience, wait_for_gate(gate)).result();
  if (gate && gate->is_pending())
    co_return abandoned{actor.name() + ": the actor store did not commit its state within " +
                        format_duration(patience)};
  actor.storage().reap();
  // The lease must be valid after the commit, because another replica may own the actor by then.
  while (!actor.end_reason()) {
    if (leases().has_lease(runtime_.now())) co_return done{};
    if (runtime_.now() + tick_interval >= give_up_at || !request.is_awaited(runtime_.now()))
      co_return abandoned{actor.name() + ": " + expired_lease_reason};
    co_await ownership_.wait_for_update();
  }
  ownership_.refresh_directory();
  co_return abandoned{actor.name() + ": " + *actor.end_reason()};
}

task<std::variant<activation_ptr, redirection>> activation_manager::acquire(const turn& request,
                                                                            time_point now) {
  for (const auto origin = origin_of(request.call_context);; now = runtime_.now()) {
    if (request.is_awaited && !request.is_awaited(now))
      co_return redirection{runtime_.self, caller_gone_reason};
    if (!ownership_.serves(request.shard, now, origin)) {
      auto redirect = co_await ownership_.admit(request.shard, origin);
      if (!redirect) continue;
      runtime_.counters.redirected += request.is_awaited != nullptr;
      co_return std::move(*redirect);
    }
    auto actor = table_.find(request.shard, request.key.text);
    if (actor && actor->end_reason() && !actor->scheduling.is_busy)
      table_.remove(std::exchange(actor, nullptr));
    if (!actor) actor = table_.add(request.key, request.shard, leases().term_of(request.shard), now);
    if (handoffs_.blocks_turn(*actor, request.chain_started, origin))
      co_return ownership_.redirect(request.shard, now);
    if (!std::exchange(actor->scheduling.is_busy, true)) co_return actor;
    const bool has_turn = co_await wait_for_turn(actor, request, now);
    if (!has_turn) continue;
    if (ownership_.serves(request.shard, runtime_.now(), origin) &&
        !handoffs_.blocks_turn(*actor, request.chain_started, origin))
      co_return actor;
    release(actor);
  }
}

task<bool> activation_manager::wait_for_turn(const activation_ptr& actor, const turn& request,
                                             time_point now) {
  constexpr duration stuck_turn_threshold = 10s;
  if (request.call_context != nullptr) reject_call_cycle(*actor, *request.call_context);
  const auto max_calls = runtime_.options.max_queued_calls;
  if (auto& state = actor->scheduling;
      request.can_share && state.inviting_reads > 0 && state.joined_reads < max_calls && !actor->end_reason())
    co_return ++state.joined_reads, true;
  auto& queue = actor->scheduling.waiters;
  const auto overload_error = [&](const char* detail) {
    return framework_error(code::resource_exhausted, std::to_string(queue.waiter_count()) +
                                                         " other calls are queued for " + actor->name() +
                                                         detail + "; this attempt was rejected");
  };
  if (const auto turn_elapsed = now - actor->scheduling.turn_started; turn_elapsed >= stuck_turn_threshold)
    runtime_.log_error("calls are queued for actor '" + actor->key().text +
                       "', whose current handler or hook started " + format_duration(turn_elapsed) + " ago");
  if (request.is_awaited && !request.ignores_queue_limit && queue.waiter_count() >= max_calls)
    throw overload_error(" (hosting.actors.max_queued_calls)");
  if (request.is_delivery) {
    actor->scheduling.is_delivery_queued = true;
    actor->notify_update();
  }
  std::optional<turn_wait> wait;
  if (request.call_context != nullptr) wait.emplace(*actor, *request.call_context, now);
  co_await detail::wakeup_awaiter(
      queue, request.is_delivery ? detail::queue_end::front : detail::queue_end::back, request.can_share);
  if (wait) wait->end(runtime_.now());
  if (request.is_delivery) actor->scheduling.is_delivery_queued = false;
  // A commit may have failed after this call was given the turn. Nothing else would then remove the actor.
  if (actor->end_reason()) co_return table_.remove(actor), false;
  // Reject a call that would probably miss its deadline. Otherwise every call in a long queue would run, and
  // finish just too late.
  const auto time_needed =
      request.mean_duration != nullptr && queue.waiter_count() > 0 ? 2 * *request.mean_duration : 0s;
  if (!request.is_awaited || request.is_awaited(runtime_.now() + (request.is_delivery ? 0s : time_needed)))
    co_return true;
  release(actor);
  throw overload_error(", and this call would miss its deadline");
}

task<std::optional<redirection>> activation_manager::prepare(activation& actor, const turn& request) {
  if (!actor.storage().is_loaded()) {
    collect_idle(runtime_.now());
    const auto loaded = co_await actor.storage().load();
    if (!loaded && loaded.error().code != code::unavailable)
      throw framework_error(loaded.error().code, actor.name() + ": " + loaded.error().message);
    if (!loaded) actor.end(loaded.error().message);
  }
  if (actor.end_reason())
    co_return redirection{{}, actor.name() + " cannot be activated: " + *actor.end_reason()};
  if (request.needs_object) co_await actor.activate();
  if (request.is_awaited && !request.is_awaited(runtime_.now()))
    co_return redirection{runtime_.self, caller_gone_reason};
  co_return std::nullopt;
}

void activation_manager::release(const activation_ptr& actor) {
  if (actor->scheduling.joined_reads > 0) return void(--actor->scheduling.joined_reads);
  actor->end_turn();
  if (actor->has_unusable_object()) actor->end("the actor was deleted or failed to activate");
  if (actor->end_reason()) table_.remove(actor);
  table_.update(*actor, actor->next_alarm());
  schedule_tick_by(actor->scheduling.alarm);
  actor->scheduling.is_busy = actor->scheduling.waiters.wake_one();
  if (ownership_.phase_of(actor->shard()) != sharding::phase::open) schedule_tick_by(runtime_.now());
}

void activation_manager::schedule_tick_by(time_point deadline) {
  if (deadline >= next_tick_) return;
  next_tick_ = deadline;
  runtime_.run_after(deadline - runtime_.now(), [this, deadline] {
    if (deadline == next_tick_) tick();
  });
}

void activation_manager::tick() {
  const auto now = runtime_.now();
  next_tick_ = never;
  background_tasks_.remove_if([](const task<>& work) { return work.done(); });
  if (coordinator_) coordinator_->tick(now);
  const bool is_handing_off = handoffs_.tick(now) || (coordinator_ && coordinator_->is_handing_off());
  ownership_.tick();
  check_lease(now);
  start_due_work(now);
  collect_idle(now);
  const auto changes = ownership_.revision() + table_.removals();
  for (auto* const scanner : {&due_scanner_, &inbox_scanner_, &hold_scanner_}) {
    if (changes != scanned_changes_) scanner->expect_work(now);
    scanner->tick(now);
  }
  scanned_changes_ = changes;
  activate_resident(now);
  runtime_.counters.inbox_messages = inbox_scanner_.found() + hold_scanner_.found();
  runtime_.counters.inbox_age_micros =
      std::max(inbox_scanner_.oldest_micros(), hold_scanner_.oldest_micros());
  if (coordinator_) coordinator_->update_totals(runtime_.counters, now);
  runtime_.group->set_counters(runtime_.instance, runtime_.counters);
  const bool is_busy = is_handing_off || !has_capacity() || loads_.waiting_since() != never ||
                       table_.next_to_deactivate(now) != nullptr;
  const auto next_tick = now + (is_busy ? busy_tick_interval : tick_interval);
  schedule_tick_by(std::min(next_tick, has_capacity() ? table_.next_alarm() : never));
}

void activation_manager::start_due_work(time_point now) {
  for (int i = 0; i < background_batch_size && table_.next_alarm() <= now && has_capacity(); ++i) {
    auto& popped = table_.pop_alarm();
    auto due = table_.find(popped.shard(), popped.key().text);
    if (due->end_reason()) {
      if (!due->scheduling.is_busy) table_.remove(due);
    } else if (loads_.must_yield(*due, now)) {
      start_background_task(deactivate(std::move(due)));  // a scan finds its remaining work
    } else if (!std::exchange(due->scheduling.is_firing, true)) {
      if (due->object() != nullptr || due->scheduling.reserved_at != never)
        start_background_task(fire_timer(due->key(), due->shard()));
      else
        loads_.enqueue(due, now);
    }
  }
  loads_.review(now);
  for (int i = 0; i < background_batch_size && has_capacity(); ++i) {
    const auto admitted = loads_.admit(now);
    if (!admitted) return;
    start_background_task(fire_timer(admitted->key(), admitted->shard()));
  }
}

void activation_manager::check_lease(time_point now) {
  lease_missed_at_ = leases().has_lease(now) ? never : std::min(lease_missed_at_, now);
  if (lease_missed_at_ == never) return;
  lease_expired_.set();
  lease_expired_.reset();
  if (now - lease_missed_at_ >= runtime_.options.lease)
    for (const auto& interrupt : runtime_.interrupters) interrupt();
}

void activation_manager::start_background_task(task<> work) {
  work.start();
  if (!work.done()) background_tasks_.push_back(std::move(work));
}

bool activation_manager::has_capacity() const {
  return background_tasks_.size() < max_background_tasks &&
         runtime_.background_operations < background_window;
}

bool activation_manager::has_backlog() const {
  constexpr duration max_lag = 100ms;
  return std::min(table_.next_alarm(), loads_.waiting_since()) <= runtime_.now() - max_lag;
}

void activation_manager::collect_idle(time_point now) {
  for (int i = 0; i < background_batch_size && background_tasks_.size() < max_background_tasks; ++i) {
    auto victim = table_.next_to_deactivate(now);
    if (!victim) return;
    start_background_task(deactivate(std::move(victim)));
  }
}

task<> activation_manager::deactivate(activation_ptr actor) {
  actor->scheduling.is_busy = true;
  actor->scheduling.turn_started = runtime_.now();
  table_.unlist(*actor);
  co_await actor->deactivate("the actor was deactivated");
  release(actor);
}

task<> activation_manager::fire_timer(actor_key key, sharding::shard shard) {
  const bool is_resident = runtime_.actors.resident_key && key.text == runtime_.actors.resident_key->text;
  const turn alarm{.key = std::move(key),
                   .shard = shard,
                   .work = [this, queued_at = runtime_.now()](
                               activation& actor) { return run_due_work(actor, queued_at); },
                   .needs_object = is_resident,
                   .has_response = false};
  duration retry_delay{0};
  try {
    const auto outcome = co_await run_turn(alarm, runtime_.now());
    if (std::holds_alternative<redirection>(outcome)) retry_delay = tick_interval;
  } catch (...) {
    retry_delay = tick_interval;  // the failed work may still be due
    runtime_.log_error("a timer, reminder or task of '" + alarm.key.text + "' " +
                       describe_current_exception());
  }
  const auto actor = table_.find(shard, alarm.key.text);
  if (!actor) co_return;
  actor->scheduling.is_firing = false;
  update_alarm(*actor, runtime_.now() + retry_delay);
}

task<> activation_manager::run_due_work(activation& actor, time_point queued_at) {
  const auto slice_end = runtime_.now() + (runtime_.now() - queued_at);
  const auto may_continue = [&] {
    return runtime_.now() < slice_end && actor.scheduling.waiters.waiter_count() > 0 && !actor.end_reason() &&
           !actor.has_unusable_object() && ownership_.phase_of(actor.shard()) == sharding::phase::open;
  };
  time_point alarm;
  do {
    co_await actor.run_next_due();
    if (!may_continue()) co_return;
    co_await actor.commit_turn();
    if (!may_continue()) co_return;
    actor.end_turn();
    const auto* const messages = actor.messages_if_any();
    if (messages != nullptr && messages->is_delivering()) {
      const bool has_run = co_await lend_to_delivery(actor, slice_end);
      if (!has_run) co_return;
    } else if (auto gate = messages != nullptr ? messages->gate_before_next_page() : nullptr) {
      co_await wait_for_gate(std::move(gate));
    } else {
      co_await yield_to_queue();  // lets other actors run
    }
    alarm = actor.next_alarm();
  } while (may_continue() && alarm <= runtime_.now());
}

task<bool> activation_manager::lend_to_delivery(activation& actor, time_point deadline) const {
  // The message may be waiting for something that a queued call holds, such as an interceptor's semaphore.
  constexpr duration max_wait = 20ms;
  deadline = std::min(deadline, runtime_.now() + max_wait);
  while (!actor.scheduling.is_delivery_queued) {
    if (actor.end_reason() || runtime_.now() >= deadline) co_return false;
    (void)co_await with_timeout(deadline - runtime_.now(), actor.signals().wait_for_update()).result();
  }
  if (actor.end_reason()) co_return false;
  actor.scheduling.waiters.wake_one();
  co_await detail::wakeup_awaiter(actor.scheduling.waiters, detail::queue_end::front);
  actor.scheduling.turn_started = runtime_.now();
  co_return true;
}

void activation_manager::update_alarm(activation& actor, time_point earliest) {
  table_.update(actor, std::max(actor.next_alarm(), earliest));
  schedule_tick_by(actor.scheduling.alarm);
}

void activation_manager::activate_resident(time_point now) {
  const auto& key = runtime_.actors.resident_key;
  if (!key || now < next_resident_attempt_) return;
  const auto shard = sharding::shard_of(affinity_of(capnp::Text::Reader(key->text.c_str())));
  if (!ownership_.serves(shard, now) || table_.find(shard, key->text)) return;
  next_resident_attempt_ = now + 1s;  // in case the activation fails
  start_background_task(fire_timer(*key, shard));
}

void activation_manager::wake(const wakeup& target) {
  const auto now = runtime_.now();
  if (const auto actor = table_.find(target.shard, target.key)) {
    actor->expect_entry(target.due);
    update_alarm(*actor, now);
  } else if (ownership_.serves(target.shard, now)) {
    const auto added = table_.add({target.key}, target.shard, leases().term_of(target.shard), now);
    added->expect_entry(target.due);
    table_.update(*added, now);  // loads it before the entry is due
    schedule_tick_by(now);
  }
}

// --- Interleaved calls ---------------------------------------------------------------------------------

// Streams and `$Troupe.interleave` methods do not take the actor's turn, so a handoff does not wait for them.
// Such a call shares ownership of the activation, and is abandoned when the activation ends. The caller's
// router then resumes or retries it.

task<> activation_manager::wait_until_stale(activation& actor, bool is_stream) const {
  co_await detail::detach_from_cancellation();  // the handler itself reacts to a cancellation
  // The lease is also checked after each commit, because a late commit may be unknown to the next owner.
  while (!actor.end_reason() && (!is_stream || leases().has_lease(runtime_.now())))
    co_await actor.signals().wait_for_loss();
}

task<std::variant<activation_ptr, redirection>> activation_manager::find_active(const turn& request) {
  for (bool has_activated = false;;) {
    if (!ownership_.serves(request.shard, runtime_.now())) {
      auto redirect = co_await ownership_.admit(request.shard, origin_of(request.call_context));
      if (redirect) co_return std::move(*redirect);
    }
    auto actor = table_.find(request.shard, request.key.text);
    if (actor && actor->is_active()) {
      table_.record_call(*actor, runtime_.now());
      co_return actor;
    }
    if (has_activated) co_return ownership_.redirect(request.shard, runtime_.now());
    // If another turn is activating the actor, wait for the activation, but not for the rest of that turn.
    if (actor && actor->scheduling.is_busy && !actor->end_reason()) {
      if (request.call_context != nullptr) reject_call_cycle(*actor, *request.call_context);
      co_await actor->signals().wait_for_update();
      continue;
    }
    auto activating_turn = request;
    activating_turn.work = [](activation&) -> task<> { co_return; };
    activating_turn.mean_duration = nullptr;
    auto outcome = co_await run_turn(activating_turn, runtime_.now());
    if (auto* const redirect = std::get_if<redirection>(&outcome)) co_return std::move(*redirect);
    has_activated = true;
  }
}

task<turn_outcome> activation_manager::run_interleaved(const turn& request, bool is_stream) {
  auto found = co_await find_active(request);
  if (auto* const redirect = std::get_if<redirection>(&found)) co_return std::move(*redirect);
  if (is_stream && !leases().has_lease(runtime_.now())) co_return redirection{{}, expired_lease_reason};
  const auto actor = std::get<activation_ptr>(std::move(found));
  ++actor->scheduling.interleaved_calls;
  KJ_DEFER(--actor->scheduling.interleaved_calls);

  std::exception_ptr thrown;
  try {
    // The watchers start first, so that they are also woken before the handler.
    auto lease_watcher = wait_for_event(is_stream ? lease_expired_ : async_event());
    const auto first = co_await when_any(wait_until_stale(*actor, is_stream), std::move(lease_watcher),
                                         finish_durably(*actor, request));
    if (first.index() != 2)
      co_return abandoned{actor->name() + ": " +
                          (actor->end_reason() ? *actor->end_reason() : expired_lease_reason)};
  } catch (const restart_service& restart) {
    actor->end("the activation failed");
    throw private_error(code::internal, actor->name() + " is being restarted: " + restart.what());
  } catch (...) {
    thrown = std::current_exception();
  }

  turn_outcome outcome;  // The lease of a stream was checked while it ran.
  if (!is_stream) outcome = co_await confirm(*actor, request, nullptr);
  if (thrown && std::holds_alternative<done>(outcome)) std::rethrow_exception(thrown);
  co_return outcome;
}

}  // namespace troupe::virtual_actors
