#include "virtual_actors/activation_manager.hpp"

#include <algorithm>
#include <cstddef>
#include <exception>
#include <utility>
#include <vector>

#include <troupe/detail/api/exception_message.hpp>

namespace troupe::virtual_actors {

namespace {

constexpr const char* unwanted = "nobody waits for it any more";
constexpr duration tick_interval = 50ms;
constexpr duration busy_tick_interval = 5ms;
constexpr std::size_t background_tasks_max = 4096;  // suspended at the same time
constexpr int background_batch = 256;               // tasks started before calls get to run again

}  // namespace

activation_manager::activation_manager(runtime_context in, std::function<void(const totals&)> counted)
    : in_(std::move(in)),
      tell_(std::move(counted)),
      table_(in_, counted_),
      coordinator_(in_,
                   [this](const std::vector<sharding::shard>& lost) {
                     for (const auto shard : lost)
                       handoffs_.drop_all(shard, "its key has been given to another owner");
                     wake_by(in_.now());
                   }),
      handoffs_(in_, counted_, table_, coordinator_,
                [this](activation_ptr actor) { start(deactivate(std::move(actor))); }),
      reminders_(
          in_, coordinator_, [this](const storage::row& row) { on_reminder_due(row); },
          [this] { return has_capacity(); }) {
  wake_by(in_.now());
}

task<turn_outcome> activation_manager::take(const turn& what, time_point now) {
  auto actor = coordinator_.serves(what.shard, now) ? table_.find(what.shard, what.key.text) : nullptr;
  const bool waits =
      !actor || handoffs_.holds_turn(*actor, what.awaited_since) || std::exchange(actor->notes.is_busy, true);
  if (waits) {
    auto entered = co_await enter(what, now);
    if (auto* const elsewhere = std::get_if<redirection>(&entered)) co_return std::move(*elsewhere);
    actor = std::get<activation_ptr>(std::move(entered));
    now = in_.now();
  }
  actor->notes.turn_began = now;
  if (what.is_wanted) table_.note_call(*actor, now);

  std::exception_ptr thrown;
  bool is_sound = actor->object() != nullptr;
  try {
    if (!is_sound) {
      auto elsewhere = co_await activate(*actor);
      if (!elsewhere && what.is_wanted && !what.is_wanted(in_.now())) elsewhere = {in_.self, unwanted};
      if (elsewhere) {
        release(actor);
        co_return std::move(*elsewhere);
      }
      is_sound = true;
    }
    co_await what.work(*actor);
    if (actor->has_unsaved_reminders()) co_await actor->save_reminders();
  } catch (const restart_service& wanted) {
    is_sound = false;
    thrown = std::make_exception_ptr(
        application_error(code::internal, actor->name() + " is made anew: " + wanted.what()));
  } catch (...) {
    thrown = std::current_exception();
  }

  if (waits && what.usual != nullptr) *what.usual += (in_.now() - now - *what.usual) / 4;

  // An error tells of the state as much as results do.
  const auto did = actor->has_saved() ? sharding::access_mode::save : sharding::access_mode::read;
  while (leases().needs_lease(did) && !leases().may_answer(did, in_.now()) && !actor->ending()) {
    if (!what.is_wanted || !what.is_wanted(in_.now()))
      actor->end("the store has not renewed its owner's lease");
    co_await coordinator_.news();
  }
  const bool is_void = actor->ending() != nullptr;
  if (!is_sound) actor->end("it has failed");
  release(actor);
  if (is_void) {
    coordinator_.refresh_directory();
    co_return abandoned{actor->name() + ": " + *actor->ending()};
  }
  if (thrown) std::rethrow_exception(thrown);
  co_return done{};
}

task<std::variant<activation_ptr, redirection>> activation_manager::enter(const turn& what, time_point now) {
  for (;; now = in_.now()) {
    if (what.is_wanted && !what.is_wanted(now)) co_return redirection{in_.self, unwanted};
    if (!coordinator_.serves(what.shard, now)) {
      auto elsewhere = co_await coordinator_.admit(what.shard);
      if (!elsewhere) continue;
      counted_.redirected += what.is_wanted != nullptr;
      co_return std::move(*elsewhere);
    }
    auto actor = table_.find(what.shard, what.key.text);
    if (!actor) actor = table_.add(what.key, what.shard, leases().term_of(what.shard), now);
    if (handoffs_.holds_turn(*actor, what.awaited_since)) co_return coordinator_.redirect(what.shard, now);
    if (!std::exchange(actor->notes.is_busy, true)) co_return actor;
    const bool has_turn = co_await wait_for(actor, what, now);
    if (!has_turn) continue;
    if (coordinator_.serves(what.shard, in_.now()) && !handoffs_.holds_turn(*actor, what.awaited_since))
      co_return actor;
    release(actor);
  }
}

task<bool> activation_manager::wait_for(const activation_ptr& actor, const turn& what, time_point now) {
  constexpr duration hangs_after = 10s;
  auto& line = actor->notes.waiting;
  const auto overloaded = [&](const char* why) {
    return application_error(code::resource_exhausted, std::to_string(line.size()) +
                                                           " other calls wait for " + actor->name() + why +
                                                           "; this attempt was rejected");
  };
  if (const auto busy = now - actor->notes.turn_began; busy >= hangs_after)
    in_.complain("calls wait for '" + actor->key().text + "', whose turn began " + format_duration(busy) +
                 " ago");
  if (what.is_wanted && line.size() >= in_.options.max_queued_calls)
    throw overloaded(" (hosting.actors.max_queued_calls)");
  co_await line.wait();
  if (actor->ending()) co_return false;
  // Else all of a long line would be executed just too late.
  const auto needed = what.usual != nullptr && line.size() > 0 ? 2 * *what.usual : 0s;
  if (!what.is_wanted || what.is_wanted(in_.now() + needed)) co_return true;
  release(actor);
  throw overloaded(", and too little time was left for this one");
}

task<std::optional<redirection>> activation_manager::activate(activation& actor) {
  collect_idle(in_.now());
  if (in_.actors.state) {
    const auto loaded = co_await actor.load();
    if (!loaded && loaded.error().code != code::unavailable)
      throw application_error(loaded.error().code, actor.name() + ": " + loaded.error().message);
    if (!loaded) actor.end(loaded.error().message);
  }
  if (actor.ending()) co_return redirection{{}, actor.name() + " cannot be activated: " + *actor.ending()};
  co_await actor.activate();
  if (actor.has_unsaved_reminders()) co_await actor.save_reminders();
  co_return std::nullopt;
}

/// The next one that waits has its turn from now on.
void activation_manager::release(const activation_ptr& actor) {
  actor->end_turn();
  if (actor->ending()) table_.remove(actor);
  table_.update(*actor, actor->next_alarm());
  wake_by(actor->notes.alarm);
  actor->notes.is_busy = actor->notes.waiting.wake_one();
  if (leases().phase_of(actor->shard()) != sharding::phase::open) wake_by(in_.now());
}

void activation_manager::wake_by(time_point at) {
  if (at >= next_tick_) return;
  next_tick_ = at;
  in_.after(at - in_.now(), [this, at] {
    if (at == next_tick_) tick();
  });
}

void activation_manager::tick() {
  const auto now = in_.now();
  next_tick_ = never;
  background_tasks_.remove_if([](const task<>& each) { return each.done(); });
  const bool is_moving = handoffs_.tick(now);
  coordinator_.tick(now);
  for (int i = 0; i < background_batch && table_.next_alarm() <= now && has_capacity(); ++i)
    if (auto& due = table_.take_alarm(); !std::exchange(due.notes.is_firing, true))
      start(fire_timer(due.key(), due.shard()));
  collect_idle(now);
  reminders_.tick(now);
  counted_.trouble = coordinator_.trouble(now);
  if (tell_) tell_(counted_);
  if (left_ && coordinator_.has_left()) std::exchange(left_, nullptr)();
  const bool is_busy = is_moving || left_ || !has_capacity() || table_.next_to_leave(now) != nullptr;
  const auto next_tick = now + (is_busy ? busy_tick_interval : tick_interval);
  wake_by(std::min(next_tick, has_capacity() ? table_.next_alarm() : never));
}

void activation_manager::start(task<> work) {
  work.start();
  if (!work.done()) background_tasks_.push_back(std::move(work));
}

bool activation_manager::has_capacity() const { return background_tasks_.size() < background_tasks_max; }

void activation_manager::leave(std::function<void()> left) {
  left_ = std::move(left);
  coordinator_.leases().leave();
  coordinator_.refresh_directory();
}

void activation_manager::collect_idle(time_point now) {
  for (int i = 0; i < background_batch && has_capacity(); ++i) {
    auto idlest = table_.next_to_leave(now);
    if (!idlest) return;
    start(deactivate(std::move(idlest)));
  }
}

task<> activation_manager::deactivate(activation_ptr actor) {
  actor->notes.is_busy = true;
  actor->notes.turn_began = in_.now();
  table_.unlist(*actor);
  try {
    co_await actor->object()->on_deactivate();
    if (actor->has_unsaved_reminders()) co_await actor->save_reminders();
  } catch (...) {
    in_.complain("on_deactivate() of '" + actor->key().text + "' " + threw());
  }
  actor->end("it has left");
  release(actor);
}

task<> activation_manager::fire_timer(actor_key key, sharding::shard in) {
  const turn alarm{std::move(key), in, [](activation& actor) { return actor.fire(); }};
  duration pause{0};
  try {
    const auto outcome = co_await take(alarm, in_.now());
    if (std::holds_alternative<redirection>(outcome)) pause = tick_interval;
  } catch (...) {
    in_.complain("a timer, reminder or task of '" + alarm.key.text + "' " + threw());
  }
  const auto actor = table_.find(in, alarm.key.text);
  if (!actor) co_return;
  actor->notes.is_firing = false;
  table_.update(*actor, std::max(actor->next_alarm(), in_.now() + pause));
  wake_by(actor->notes.alarm);
}

void activation_manager::on_reminder_due(const storage::row& row) {
  const auto actor = table_.find(row.shard, row.key);
  if (!actor) {
    start(fire_timer({row.key}, row.shard));
  } else if (!actor->notes.is_busy) {
    if (row.version > actor->version()) actor->end("a former owner's save has come late");
    release(actor);  // recomputes the alarm, in case the wall clock was changed
  }
}

}  // namespace troupe::virtual_actors
