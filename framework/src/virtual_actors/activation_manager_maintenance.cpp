// What a keeper does that nobody has called for.
#include <algorithm>
#include <utility>

#include <troupe/detail/api/exception_message.hpp>
#include "virtual_actors/activation_manager.hpp"

namespace troupe::virtual_actors {

namespace {

using sharding::phase;

constexpr duration tick_every = 50ms;
constexpr duration busy_tick_every = 5ms;
constexpr duration search_every = 1s;
constexpr duration deactivates_within = 5s;  // then a shard moves without the hooks that have not ended
constexpr std::size_t chores_max = 4096;     // that await something
constexpr int chores_at_once = 256;          // then calls have their turns

}  // namespace

// --- Time ----------------------------------------------------------------------------------------------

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
  chores_.remove_if([](const task<>& each) { return each.done(); });
  const bool is_moving = coordinator_.leases().pace(now, [this](auto which) { return table_.has_any(which); });
  counted_.shards = 0;
  for (sharding::shard which = 0; which < in_.shards; ++which) {
    counted_.shards += leases().term_of(which) != 0;
    hand_over(which, now);
  }
  coordinator_.tick(now);
  for (int i = 0; i < chores_at_once && table_.next_alarm() <= now && has_room(); ++i)
    if (auto& due = table_.take_alarm(); !std::exchange(due.notes.is_firing, true))
      start(fire_timer(due.key(), due.shard()));
  collect_idle(now);
  if (in_.actors.state && now >= next_search_ && searching_.done()) {
    next_search_ = now + search_every;
    searching_ = find_reminders();
    searching_.start();
  }
  counted_.trouble = coordinator_.trouble(now);
  if (tell_) tell_(counted_);
  if (left_ && coordinator_.has_left()) std::exchange(left_, nullptr)();
  const bool is_busy = is_moving || left_ || !has_room() || table_.next_to_leave(now) != nullptr;
  wake_by(std::min(now + (is_busy ? busy_tick_every : tick_every), has_room() ? table_.next_alarm() : never));
}

void activation_manager::start(task<> chore) {
  chore.start();
  if (!chore.done()) chores_.push_back(std::move(chore));
}

bool activation_manager::has_room() const { return chores_.size() < chores_max; }

// --- Actors that go ------------------------------------------------------------------------------------

void activation_manager::leave(std::function<void()> left) {
  left_ = std::move(left);
  coordinator_.leases().leave();
  coordinator_.refresh_directory();
}

void activation_manager::collect_idle(time_point now) {
  for (int i = 0; i < chores_at_once && has_room(); ++i) {
    auto idlest = table_.next_to_leave(now);
    if (!idlest) return;
    start(deactivate(std::move(idlest)));
  }
}

// A turn that takes long may be waiting for a neighbour. So those that have one are held, and until they are
// done the others may begin theirs; those that have one by then are the next to be held.
bool activation_manager::becomes_quiet(sharding::shard which, time_point now) {
  constexpr duration long_turn = 10ms;
  const auto all = table_.all_of(which);
  const bool begins = waits_since_[which] == never;
  const bool held_are_done = begins || std::none_of(all.begin(), all.end(), [](const auto& each) {
                               return each->notes.is_held && each->notes.is_busy;
                             });
  if (held_are_done) {
    waits_since_[which] = now;
    for (const auto& each : all)
      each->notes.is_held = each->notes.is_busy || (each->notes.is_held && !begins);
  }
  coordinator_.leases().allow_turns_while_closing(which, now - waits_since_[which] >= long_turn);
  return std::none_of(all.begin(), all.end(), [](const auto& each) { return each->notes.is_busy; });
}

void activation_manager::hand_over(sharding::shard which, time_point now) {
  if (leases().phase_of(which) == phase::open) waits_since_[which] = never;
  if (leases().phase_of(which) == phase::closing && becomes_quiet(which, now)) {
    coordinator_.leases().advance(which);
    waits_since_[which] = now;
    for (auto& each : table_.all_of(which)) {
      ++counted_.handed_over;
      start(deactivate(std::move(each)));
    }
  }
  if (leases().phase_of(which) != phase::emptying) return;
  if (now >= waits_since_[which] + deactivates_within) drop_all(which, "it took too long to deactivate");
  if (table_.has_any(which)) return;
  coordinator_.leases().advance(which);
  coordinator_.refresh_directory_soon();
}

void activation_manager::drop_all(sharding::shard of, const char* why) {
  for (const auto& each : table_.all_of(of)) {
    each->end(why);
    table_.remove(each);
  }
}

task<> activation_manager::deactivate(activation_ptr actor) {
  actor->notes.is_busy = true;
  actor->notes.turn_began = in_.now();
  table_.unlist(*actor);
  try {
    co_await actor->object()->deactivated();
    if (actor->has_unsaved_reminders()) co_await actor->save_reminders();
  } catch (...) {
    in_.complain("deactivated() of '" + actor->key().text + "' " + threw());
  }
  actor->end("it has left");
  release(actor);
}

// --- Alarms --------------------------------------------------------------------------------------------

task<> activation_manager::fire_timer(actor_key key, sharding::shard in) {
  const turn alarm{std::move(key), in, [](activation& actor) { return actor.fire(); }};
  duration pause{0};
  try {
    const auto outcome = co_await take(alarm, in_.now());
    if (std::holds_alternative<redirection>(outcome)) pause = tick_every;
  } catch (...) {
    in_.complain("a timer, reminder or task of '" + alarm.key.text + "' " + threw());
  }
  const auto actor = table_.find(in, alarm.key.text);
  if (!actor) co_return;
  actor->notes.is_firing = false;
  table_.update(*actor, std::max(actor->next_alarm(), in_.now() + pause));
  wake_by(actor->notes.alarm);
}

/// Activates the actors whose reminders are due soon: their own alarms do the rest.
task<> activation_manager::find_reminders() {
  storage::range soon{.due = {{in_.service, in_.wall() + to_micros(2 * search_every)}}};
  const auto began = in_.now();
  for (sharding::shard which = 0; which < in_.shards; ++which)
    soon.due->shards += coordinator_.serves(which, began) ? '1' : '0';
  for (;;) {
    const auto page = co_await ask<result<std::vector<storage::row>>>(
        [this, &soon](auto told) { in_.store->scan(soon, std::move(told)); });
    if (!page) co_return in_.complain(page.error().text);
    for (const auto& each : *page) {
      if (each.shard >= in_.shards) continue;
      const auto actor = table_.find(each.shard, each.key);
      if (!actor) {
        start(fire_timer({each.key}, each.shard));
      } else if (!actor->notes.is_busy) {
        if (each.version > actor->version()) actor->end("a former owner's save has come late");
        release(actor);  // which sets its alarm anew: the wall clock may have been set
      }
    }
    if (page->size() < soon.most) co_return;
    soon.after = page->back();
    while (!has_room()) co_await coordinator_.news();
  }
}

}  // namespace troupe::virtual_actors
