#include "virtual_actors/activation/activation_table.hpp"

#include <tsl/robin_set.h>

#include "virtual_actors/ownership/due_scanner.hpp"

namespace troupe::virtual_actors {

namespace {

/// The LRU order is exact below this number of virtual actors in memory. From this number on, it is
/// approximate, to avoid cache misses.
constexpr std::size_t exact_lru_limit = 4096;

std::string_view key_of(std::string_view key) { return key; }
std::string_view key_of(const activation_ptr& actor) { return actor->key().text; }

struct key_hash {
  std::size_t operator()(const auto& value) const { return std::hash<std::string_view>()(key_of(value)); }
};
struct key_equal {
  using is_transparent = void;
  bool operator()(const auto& left, const auto& right) const { return key_of(left) == key_of(right); }
};

}  // namespace

bool has_due_work(const activation& actor, time_point now) {
  const auto* const messages = actor.messages_if_any();
  return actor.scheduling.alarm <= now || actor.scheduling.is_firing ||
         (messages != nullptr && messages->is_delivering());
}

/// An open-addressing hash set that stores each hash in its slot.
struct activation_table::shard_table
    : tsl::robin_set<activation_ptr, key_hash, key_equal, std::allocator<activation_ptr>, true> {};

activation_table::activation_table(const runtime_context& runtime)
    : runtime_(runtime), memory_(runtime.memory), shards_(runtime.shards) {}

activation_table::~activation_table() {
  auto& group = *runtime_.group;
  group.live_actors -= runtime_.counters.live;
  for (sharding::shard shard = 0; shard < runtime_.shards; ++shard)
    if (has_any(shard)) group.report_of(shard).has_actors = false;
}

bool activation_table::has_any(sharding::shard shard) const { return !shards_[shard].empty(); }

activation_ptr activation_table::find(sharding::shard shard, std::string_view key) const {
  const auto found = shards_[shard].find(key);
  return found != shards_[shard].end() ? *found : nullptr;
}

std::vector<activation_ptr> activation_table::list_shard(sharding::shard shard) const {
  return {shards_[shard].begin(), shards_[shard].end()};
}

activation_ptr activation_table::add(const actor_key& key, sharding::shard shard, sharding::term owner_term,
                                     time_point now) {
  auto actor = std::make_shared<activation>(runtime_, key, shard, owner_term);
  if (!has_any(shard)) runtime_.group->report_of(shard).has_actors = true;
  shards_[shard].insert(actor);
  actor->scheduling.lru_position = lru_.insert(lru_.end(), actor.get());
  actor->scheduling.last_used = actor->scheduling.lru_updated = now;
  ++runtime_.counters.live;
  ++runtime_.group->live_actors;
  return actor;
}

void activation_table::record_call(activation& actor, time_point now) {
  ++actor.scheduling.calls;
  actor.scheduling.last_used = now;
  // Moving an actor in the LRU list touches its neighbors, which causes cache misses if there are many
  // actors. In that case, move it at most once per eighth of the idle timeout.
  if (runtime_.counters.live < exact_lru_limit ||
      now - actor.scheduling.lru_updated >= runtime_.options.idle_timeout / 8)
    move_to_lru_back(actor);
}

void activation_table::move_to_lru_back(activation& actor) {
  actor.scheduling.lru_updated = actor.scheduling.last_used;
  lru_.splice(lru_.end(), lru_, actor.scheduling.lru_position);
}

void activation_table::update(activation& actor, time_point alarm) {
  constexpr std::size_t overhead_bytes = 160;  // estimate for the index entries and the allocator
  if (!actor.scheduling.is_listed) return;
  const auto bytes = sizeof(activation) + overhead_bytes + runtime_.actors.object_bytes +
                     runtime_.actors.state_bytes + actor.key().text.size() + actor.state_bytes();
  account_bytes(actor, bytes);
  // An actor that is already waiting for its background turn keeps its place.
  if (alarm <= actor.scheduling.alarm || alarm > runtime_.now()) set_alarm(actor, alarm);
}

void activation_table::account_bytes(activation& actor, std::size_t bytes) {
  // A decrease wraps around, and so does the addition.
  const auto growth = std::uint64_t{bytes} - std::exchange(actor.scheduling.accounted_bytes, bytes);
  if (growth == 0) return;
  runtime_.counters.bytes += growth;
  memory_.resize(runtime_.counters.bytes);
}

void activation_table::unlist(activation& actor) {
  if (!std::exchange(actor.scheduling.is_listed, false)) return;
  lru_.erase(actor.scheduling.lru_position);
  set_alarm(actor, never);
  --runtime_.counters.live;
  --runtime_.group->live_actors;
  account_bytes(actor, 0);
}

void activation_table::remove(const activation_ptr& actor) {
  ++removals_;
  unlist(*actor);
  actor->scheduling.waiters.wake_all();
  if (find(actor->shard(), actor->key().text) == actor) shards_[actor->shard()].erase(actor);
  if (!has_any(actor->shard())) runtime_.group->report_of(actor->shard()).has_actors = false;
}

// If the node exceeds a limit, at least one instance exceeds an equal share of it. Only such instances evict
// actors, so an instance that is nearly empty does not lose its few actors to the others.
bool activation_table::must_shrink() const {
  auto& group = *runtime_.group;
  const auto exceeds = [&](std::uint64_t local, std::uint64_t total, std::uint64_t limit) {
    return local * group.size() > limit && total > limit;
  };
  return exceeds(runtime_.counters.live, group.live_actors, runtime_.options.max_activations) ||
         exceeds(runtime_.counters.bytes, runtime_.memory->used(), runtime_.memory->limit());
}

activation_ptr activation_table::next_to_deactivate(time_point now) {
  const bool is_full = must_shrink();
  // When the table is full, up to this many actors are spared eviction because they have been used since
  // their position in the LRU list was last updated.
  int second_chances = 64;
  int skips_left = 1024;  // limits the work of one call if most actors have open streams
  for (auto position = lru_.begin(); position != lru_.end();) {
    auto& actor = **position++;
    if (!is_full && now - actor.scheduling.last_used < runtime_.options.idle_timeout) break;
    if (actor.scheduling.interleaved_calls > 0) {
      if (skips_left-- == 0) break;
      actor.scheduling.last_used = now;
      move_to_lru_back(actor);
    } else if (!is_full && actor.pending_work().next_stored_alarm <= now + 2 * due_scanner::interval) {
      if (skips_left-- == 0) break;  // The actor stays, because a scan might not find it again in time.
    } else if (is_full && has_due_work(actor, now)) {
      if (skips_left-- == 0) break;
      move_to_lru_back(actor);
    } else if (is_full && actor.scheduling.last_used > actor.scheduling.lru_updated && second_chances-- > 0) {
      move_to_lru_back(actor);
    } else if (!actor.scheduling.is_busy) {
      return find(actor.shard(), actor.key().text);
    }
  }
  return nullptr;
}

activation& activation_table::pop_alarm() {
  auto& actor = *alarms_.begin()->second;
  set_alarm(actor, never);
  return actor;
}

void activation_table::set_alarm(activation& actor, time_point alarm) {
  if (actor.scheduling.alarm != never) alarms_.erase({actor.scheduling.alarm, &actor});
  actor.scheduling.alarm = alarm;
  if (alarm != never) alarms_.emplace(alarm, &actor);
}

}  // namespace troupe::virtual_actors
