#include "virtual_actors/activation_table.hpp"

#include <algorithm>

#include <tsl/robin_set.h>

namespace troupe::virtual_actors {

namespace {

/// With more activations, the order of use is updated only now and then, because each update is a cache miss.
constexpr std::size_t exact_order_below = 4096;

std::string_view key_of(std::string_view key) { return key; }
std::string_view key_of(const activation_ptr& of) { return of->key().text; }

struct key_hash {
  std::size_t operator()(const auto& of) const { return std::hash<std::string_view>()(key_of(of)); }
};
struct same_key {
  using is_transparent = void;
  bool operator()(const auto& one, const auto& other) const { return key_of(one) == key_of(other); }
};

}  // namespace

/// Open addressing, with the hashes in the slots.
struct activation_table::by_key
    : tsl::robin_set<activation_ptr, key_hash, same_key, std::allocator<activation_ptr>, true> {};

activation_table::activation_table(const runtime_context& in, totals& counted)
    : in_(in), counted_(counted), shards_(in.shards) {}

activation_table::~activation_table() = default;

bool activation_table::has_any(sharding::shard in) const { return !shards_[in].empty(); }

activation_ptr activation_table::find(sharding::shard in, std::string_view key) const {
  const auto found = shards_[in].find(key);
  return found != shards_[in].end() ? *found : nullptr;
}

std::vector<activation_ptr> activation_table::all_of(sharding::shard which) const {
  return {shards_[which].begin(), shards_[which].end()};
}

activation_ptr activation_table::add(const actor_key& key, sharding::shard in, sharding::term during,
                                     time_point now) {
  auto made = std::make_shared<activation>(in_, counted_, key, in, during);
  shards_[in].insert(made);
  made->notes.by_use = by_use_.insert(by_use_.end(), made.get());
  made->notes.used = made->notes.moved = now;
  ++counted_.live;
  return made;
}

void activation_table::note_call(activation& of, time_point now) {
  ++of.notes.calls;
  of.notes.used = now;
  // To move it is to wait for its neighbours' memory: among many that is done once in a while.
  if (counted_.live < exact_order_below || now - of.notes.moved >= in_.options.idle_timeout / 8)
    move_back(of);
}

void activation_table::move_back(activation& of) {
  of.notes.moved = of.notes.used;
  by_use_.splice(by_use_.end(), by_use_, of.notes.by_use);
}

void activation_table::update(activation& which, time_point alarm) {
  constexpr std::size_t entries_bytes = 160;  // in the tables here, and the allocator's
  if (!which.notes.is_listed) return;
  const auto bytes = sizeof(activation) + entries_bytes + in_.actors.object_bytes + which.key().text.size() +
                     which.state_bytes();
  counted_.bytes += bytes - std::exchange(which.notes.bytes, bytes);
  set_alarm(which, alarm);
}

void activation_table::unlist(activation& which) {
  if (!std::exchange(which.notes.is_listed, false)) return;
  by_use_.erase(which.notes.by_use);
  set_alarm(which, never);
  --counted_.live;
  counted_.bytes -= which.notes.bytes;
}

void activation_table::remove(const activation_ptr& which) {
  unlist(*which);
  which->notes.waiting.wake_all();
  if (find(which->shard(), which->key().text) == which) shards_[which->shard()].erase(which);
}

activation_ptr activation_table::next_to_leave(time_point now) {
  const bool is_full =
      counted_.live > in_.options.max_activations || counted_.bytes > in_.options.max_memory_bytes;
  int chances = 64;  // for those that were called since they got their places
  for (auto place = by_use_.begin(); place != by_use_.end();) {
    auto& each = **place++;
    if (!is_full && now - each.notes.used < in_.options.idle_timeout) break;
    if (is_full && each.notes.used > each.notes.moved && chances-- > 0)
      move_back(each);
    else if (!each.notes.is_busy)
      return find(each.shard(), each.key().text);
  }
  return nullptr;
}

activation& activation_table::take_alarm() {
  auto& first = *alarms_.begin()->second;
  set_alarm(first, never);
  return first;
}

void activation_table::set_alarm(activation& of, time_point at) {
  if (of.notes.alarm != never) alarms_.erase({of.notes.alarm, &of});
  of.notes.alarm = at;
  if (at != never) alarms_.emplace(at, &of);
}

}  // namespace troupe::virtual_actors
