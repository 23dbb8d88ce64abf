// The activation table indexes the in-memory actors (activations) of one service instance in three ways:
// by shard and key, by last use (LRU) and by the time of the next timer (alarm). Each shard has its own hash
// table, which keeps rehashing pauses short.
//
// With a million activations, almost every lookup misses the CPU cache, and each miss costs about a tenth of
// the time of a whole call. The layout therefore minimizes pointer chasing, so that the CPU can overlap the
// remaining misses.
#pragma once

#include <list>
#include <memory>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "virtual_actors/activation/activation.hpp"

namespace troupe::virtual_actors {

/// Shared, because a running call must keep its activation alive even if the table removes it meanwhile.
using activation_ptr = std::shared_ptr<activation>;

/// Evicting such an actor would only start its work over.
bool has_due_work(const activation& actor, time_point now);

class activation_table {
 public:
  /// `runtime` must outlive the table.
  activation_table(const runtime_context& runtime);
  ~activation_table();

  /// Returns the in-memory instance of the virtual actor `key`, or null if that actor is not loaded.
  activation_ptr find(sharding::shard shard, std::string_view key) const;
  std::vector<activation_ptr> list_shard(sharding::shard shard) const;
  bool has_any(sharding::shard shard) const;

  /// Creates an activation. REQUIRES: the table has none for `key`.
  activation_ptr add(const actor_key& key, sharding::shard shard, sharding::term owner_term, time_point now);
  void record_call(activation& actor, time_point now);
  /// Recomputes the memory usage of `actor`, and records `alarm` as the time at which its next timer is due.
  void update(activation& actor, time_point alarm);
  /// Removes an actor that is being unloaded from memory from the LRU list, the timer index and the table's
  /// totals. `find` still returns the actor.
  void unlist(activation& actor);
  /// Removes `actor` if it is still in the table, and wakes the calls queued for it so that they look the
  /// actor up again.
  /// REQUIRES: `end` has been called on `actor`.
  void remove(const activation_ptr& actor);
  std::uint64_t removals() const { return removals_; }

  /// Returns the least recently used virtual actor that is not busy, provided that it has exceeded the idle
  /// timeout or that the table must shrink to meet the node's limits. Otherwise returns null. An actor that
  /// has an open stream or an interleaved call counts as used now.
  activation_ptr next_to_deactivate(time_point now);
  time_point next_alarm() const { return alarms_.empty() ? never : alarms_.begin()->first; }
  /// Removes the earliest alarm, and returns its actor. REQUIRES: there is an alarm.
  activation& pop_alarm();

 private:
  /// Orders alarms by time. Ties are broken by actor key, not by pointer, to keep simulations deterministic.
  struct alarm_order {
    bool operator()(const auto& left, const auto& right) const {
      return std::tie(left.first, left.second->key().text) < std::tie(right.first, right.second->key().text);
    }
  };

  struct shard_table;

  bool must_shrink() const;
  void account_bytes(activation& actor, std::size_t bytes);
  void move_to_lru_back(activation& actor);
  void set_alarm(activation& actor, time_point alarm);

  const runtime_context& runtime_;
  runtime::permit memory_;
  std::uint64_t removals_ = 0;
  std::vector<shard_table> shards_;
  /// Least recently used first. The order may be approximate; see `record_call`.
  std::list<activation*> lru_;
  std::set<std::pair<time_point, activation*>, alarm_order> alarms_;
};

}  // namespace troupe::virtual_actors
