#include "virtual_actors/activation/handoff_manager.hpp"

#include <algorithm>
#include <utility>

#include "api/activation_interface.hpp"

namespace troupe::virtual_actors {

call_origin origin_of(const context* ctx) {
  return ctx != nullptr && std::ranges::any_of(waiting_turns_of(*ctx), &wire::waiting_turn::blocks_handoff)
             ? call_origin::handoff
             : call_origin::ordinary;
}

handoff_manager::handoff_manager(const runtime_context& runtime, activation_table& table,
                                 shard_ownership& ownership, std::function<void(activation_ptr)> deactivate)
    : runtime_(runtime),
      table_(table),
      ownership_(ownership),
      deactivate_(std::move(deactivate)),
      waiting_since_(runtime.shards, never) {}

bool handoff_manager::tick(time_point now) {
  if (ownership_.revision() == idle_revision_) return false;
  bool is_moving = false;
  std::vector<sharding::shard> drained;
  for (const auto shard : ownership_.shards()) {
    if (hand_off(shard, now)) drained.push_back(shard);
    is_moving = is_moving || ownership_.phase_of(shard) != sharding::phase::open;
  }
  ownership_.confirm_drained(drained);
  if (!is_moving) idle_revision_ = ownership_.revision();
  return is_moving;
}

bool handoff_manager::blocks_turn(const activation& actor, time_point chain_started,
                                  call_origin origin) const {
  // `chain_started`, the estimated start of the outermost call, does not account for time spent in the
  // network. This margin corrects for that.
  constexpr duration transit_time = 10ms;
  // An actor that is about to move to another replica accepts no new calls (`is_held`). The exception is a
  // nested call whose outermost call started before the actor was blocked, because a running call that the
  // move is waiting for may depend on it.
  return actor.scheduling.is_held && origin == call_origin::ordinary &&
         ownership_.phase_of(actor.shard()) == sharding::phase::closing &&
         chain_started - transit_time > waiting_since_[actor.shard()];
}

void handoff_manager::drop_all(sharding::shard shard, const char* reason) {
  for (const auto& actor : table_.list_shard(shard)) {
    actor->end(reason);
    table_.remove(actor);
  }
}

bool handoff_manager::hand_off(sharding::shard shard, time_point now) {
  using sharding::phase;
  // After this timeout, the shard is handed off even if `on_deactivate` hooks are still running.
  constexpr duration deactivation_timeout = 5s;
  if (ownership_.phase_of(shard) == phase::open) waiting_since_[shard] = never;
  if (ownership_.phase_of(shard) == phase::closing && quiesce(shard, now)) {
    ownership_.start_emptying(shard);
    waiting_since_[shard] = now;
  }
  if (ownership_.phase_of(shard) != phase::emptying) return false;
  for (auto& actor : table_.list_shard(shard)) {
    if (actor->scheduling.is_busy) continue;
    ++runtime_.counters.handoffs;
    actor->scheduling.is_handed_off = true;
    deactivate_(std::move(actor));
  }
  if (now >= waiting_since_[shard] + deactivation_timeout)
    drop_all(shard, "deactivation timed out during a handoff");
  return !table_.has_any(shard);
}

// Brings the shard's actors to rest for a handoff to another node, and returns true once none is busy.
// Blocking new calls to all of them at once could deadlock, because a running call may be waiting for another
// actor in the same shard. So this works in rounds: it blocks (`is_held`) only the actors that are busy,
// waits for them to finish, and then also blocks the actors that have become busy meanwhile.
bool handoff_manager::quiesce(sharding::shard shard, time_point now) {
  constexpr duration long_turn = 10ms;
  const auto actors = table_.list_shard(shard);
  const bool is_first_round = waiting_since_[shard] == never;
  const auto is_held_and_busy = [](const auto& actor) {
    return actor->scheduling.is_held && actor->scheduling.is_busy;
  };
  if (is_first_round || std::ranges::none_of(actors, is_held_and_busy)) {
    waiting_since_[shard] = now;
    for (const auto& actor : actors)
      actor->scheduling.is_held = actor->scheduling.is_busy || (actor->scheduling.is_held && !is_first_round);
  }
  ownership_.allow_turns_while_closing(shard, now - waiting_since_[shard] >= long_turn);
  return std::ranges::none_of(actors, [](const auto& actor) { return actor->scheduling.is_busy; });
}

}  // namespace troupe::virtual_actors
