#include "virtual_actors/handoff_manager.hpp"

#include <algorithm>
#include <utility>

namespace troupe::virtual_actors {

handoff_manager::handoff_manager(const runtime_context& runtime, totals& counters, activation_table& table,
                                 shard_coordinator& coordinator,
                                 std::function<void(activation_ptr)> deactivate)
    : runtime_(runtime),
      counters_(counters),
      table_(table),
      coordinator_(coordinator),
      deactivate_(std::move(deactivate)),
      waiting_since_(runtime.shards, never) {}

bool handoff_manager::tick(time_point now) {
  auto& leases = coordinator_.leases();
  const bool is_moving = leases.pace(now, [this](auto shard) { return table_.has_any(shard); });
  counters_.shards = 0;
  for (sharding::shard shard = 0; shard < runtime_.shards; ++shard) {
    counters_.shards += leases.term_of(shard) != 0;
    hand_off(shard, now);
  }
  return is_moving;
}

bool handoff_manager::holds_turn(const activation& actor, time_point awaited_since) const {
  constexpr duration transit_time = 10ms;  // the age of a call chain excludes its time on the network
  // A call chain that began before the hold may pass, because a held actor may be waiting for it.
  return actor.notes.is_held && coordinator_.leases().phase_of(actor.shard()) == sharding::phase::closing &&
         awaited_since - transit_time > waiting_since_[actor.shard()];
}

void handoff_manager::drop_all(sharding::shard shard, const char* reason) {
  for (const auto& actor : table_.all_of(shard)) {
    actor->end(reason);
    table_.remove(actor);
  }
}

void handoff_manager::hand_off(sharding::shard shard, time_point now) {
  using sharding::phase;
  constexpr duration deactivation_timeout = 5s;  // then the shard moves although hooks are still running
  auto& leases = coordinator_.leases();
  if (leases.phase_of(shard) == phase::open) waiting_since_[shard] = never;
  if (leases.phase_of(shard) == phase::closing && quiesce(shard, now)) {
    leases.advance(shard);
    waiting_since_[shard] = now;
    for (auto& actor : table_.all_of(shard)) {
      ++counters_.handoffs;
      deactivate_(std::move(actor));
    }
  }
  if (leases.phase_of(shard) != phase::emptying) return;
  if (now >= waiting_since_[shard] + deactivation_timeout) drop_all(shard, "it took too long to deactivate");
  if (table_.has_any(shard)) return;
  leases.advance(shard);
  coordinator_.refresh_directory_soon();
}

// A long turn may be waiting for another actor of the same shard. So only the busy actors are held, and the
// others may start turns until the held ones finish. The actors that are busy at that point are held next.
bool handoff_manager::quiesce(sharding::shard shard, time_point now) {
  constexpr duration long_turn = 10ms;
  const auto actors = table_.all_of(shard);
  const bool is_first_round = waiting_since_[shard] == never;
  const auto is_held_and_busy = [](const auto& actor) {
    return actor->notes.is_held && actor->notes.is_busy;
  };
  if (is_first_round || std::none_of(actors.begin(), actors.end(), is_held_and_busy)) {
    waiting_since_[shard] = now;
    for (const auto& actor : actors)
      actor->notes.is_held = actor->notes.is_busy || (actor->notes.is_held && !is_first_round);
  }
  coordinator_.leases().allow_turns_while_closing(shard, now - waiting_since_[shard] >= long_turn);
  return std::none_of(actors.begin(), actors.end(), [](const auto& actor) { return actor->notes.is_busy; });
}

}  // namespace troupe::virtual_actors
