// The activations of one service on one node: by shard and key, by their last call, and by their next alarm.
// A table for each shard, so that none is large when it grows.
//
// Of a million, hardly any is in the processor's cache, and each wait for memory costs a tenth of a call. So
// a call follows few pointers one after the other, and what can be fetched side by side is.
#pragma once

#include <list>
#include <memory>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "virtual_actors/activation.hpp"

namespace troupe::virtual_actors {

/// Shared with its turn, which may outlast its place in the table.
using activation_ptr = std::shared_ptr<activation>;

class activation_table {
 public:
  /// Both must outlive it.
  activation_table(const runtime_context& in, totals& counted);
  ~activation_table();

  /// Null where there is none.
  activation_ptr find(sharding::shard in, std::string_view key) const;
  std::vector<activation_ptr> all_of(sharding::shard which) const;
  bool has_any(sharding::shard in) const;

  /// REQUIRES: there is none of that key.
  activation_ptr add(const actor_key& key, sharding::shard in, sharding::term during, time_point now);
  void note_call(activation& of, time_point now);
  /// After a turn: its size, and when it is due.
  void update(activation& which, time_point alarm);
  /// It is on its way out: it is found by its key alone, and does not count.
  void unlist(activation& which);
  /// If it is still there. Those that wait for it are woken, without a turn. REQUIRES: it has ended.
  void remove(const activation_ptr& which);

  /// The idlest without a turn, where it is idle or there are too many; else null.
  activation_ptr next_to_leave(time_point now);
  time_point next_alarm() const { return alarms_.empty() ? never : alarms_.begin()->first; }
  /// The one of that alarm, which it has no more. REQUIRES: there is one.
  activation& take_alarm();

 private:
  /// By key where times are equal, and not by address: a simulation repeats itself.
  struct earlier {
    bool operator()(const auto& one, const auto& other) const {
      return std::tie(one.first, one.second->key().text) < std::tie(other.first, other.second->key().text);
    }
  };

  struct by_key;

  void move_back(activation& of);
  void set_alarm(activation& of, time_point at);

  const runtime_context& in_;
  totals& counted_;
  std::vector<by_key> shards_;
  std::list<activation*> by_use_;  // the idlest first, to within an eighth of `idle_timeout`
  std::set<std::pair<time_point, activation*>, earlier> alarms_;
};

}  // namespace troupe::virtual_actors
