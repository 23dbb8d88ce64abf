#include <exception>
#include <utility>

#include "virtual_actors/activation_manager.hpp"

namespace troupe::virtual_actors {

constexpr const char* unwanted = "nobody waits for it any more";

activation_manager::activation_manager(runtime_context in, std::function<void(const totals&)> counted)
    : in_(std::move(in)),
      tell_(std::move(counted)),
      table_(in_, counted_),
      coordinator_(in_,
               [this](const std::vector<sharding::shard>& over) {
                 for (const auto which : over) drop_all(which, "its key has been given to another owner");
                 wake_by(in_.now());
               }),
      waits_since_(in_.shards, never) {
  wake_by(in_.now());
}

task<turn_outcome> activation_manager::take(const turn& what, time_point now) {
  auto actor = coordinator_.serves(what.shard, now) ? table_.find(what.shard, what.key.text) : nullptr;
  const bool waits = !actor || is_held(*actor, what) || std::exchange(actor->notes.is_busy, true);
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
    if (is_held(*actor, what)) co_return coordinator_.redirect(what.shard, now);
    if (!std::exchange(actor->notes.is_busy, true)) co_return actor;
    const bool has_turn = co_await wait_for(actor, what, now);
    if (!has_turn) continue;
    if (coordinator_.serves(what.shard, in_.now()) && !is_held(*actor, what)) co_return actor;
    release(actor);
  }
}

bool activation_manager::is_held(const activation& actor, const turn& what) const {
  constexpr duration ways = 10ms;  // which ages leave out
  // What is older than the hold may be what a held one is waiting for.
  return actor.notes.is_held && leases().phase_of(what.shard) == sharding::phase::closing &&
         what.awaited_since - ways > waits_since_[what.shard];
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
  if (what.is_wanted && line.size() >= in_.options.waiting_max)
    throw overloaded(" (hosting.actors.waiting_max)");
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
      throw application_error(loaded.error().code, actor.name() + ": " + loaded.error().text);
    if (!loaded) actor.end(loaded.error().text);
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

}  // namespace troupe::virtual_actors
