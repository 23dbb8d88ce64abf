// Reaping: removes members from the table some time after they died or left.
//
// A departed member stays visible for a while, and a dead one is still contacted in case it was only
// partitioned. It is then replaced with a tombstone. If the table is full, the member that departed first is
// reaped early. An entry becomes stale if its member comes back; stale entries are discarded lazily.
#pragma once

#include <deque>
#include <utility>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "base/deadline_set.hpp"
#include "membership/swim/member_array.hpp"
#include "membership/swim/message.hpp"

namespace troupe::membership {

struct swim_context;

class reap_queue {
 public:
  explicit reap_queue(time_point now);

  /// Records that `node` has entered `departed_state`, which is `dead` or `left`.
  void add(node_id node, state departed_state, time_point now);
  /// If a sweep is due, removes the members that died or left longer ago than their retention time.
  void tick(const swim_context& context);
  /// Removes the member that died or left longest ago, if there is one.
  void reap_oldest(const swim_context& context);
  time_point next_deadline() const { return alarms_.next(); }

 private:
  enum class alarm : std::uint8_t { sweep, count };
  using queue = std::deque<std::pair<time_point, node_id>>;

  static bool is_stale(const queue::value_type& entry, state departed_state, const member_array& members);
  static void sweep(queue& entries, state departed_state, duration retention, const swim_context& context);

  queue dead_;
  queue left_;
  deadline_set<alarm> alarms_;
};

}  // namespace troupe::membership
