// Who is dead or has left, the oldest first, and when they are forgotten.
//
// They are shown for a while, and the dead are tried again; afterwards only a tombstone is left of them.
// Where there is no room for one who lives, whoever has been gone for longest goes first. Entries about those
// who came back meanwhile are stale and count for nothing.
#pragma once

#include <deque>
#include <utility>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>
#include <troupe/membership/swim/message.hpp>

#include "base/deadline_set.hpp"
#include "membership/swim/member_array.hpp"

namespace troupe::membership {

struct swim_context;

class reap_queue {
 public:
  explicit reap_queue(time_point now);

  /// `who` is dead, or has left, from now on.
  void note(node_id who, state as, time_point now);
  /// Forgets those whose time is up, if it is time to look.
  void tick(const swim_context& at);
  /// Forgets whoever has been gone for longest, if anybody is.
  void make_room(const swim_context& at);
  time_point next_deadline() const { return alarms_.next(); }

 private:
  enum class alarm : std::uint8_t { sweep, count };
  using queue = std::deque<std::pair<time_point, node_id>>;

  static bool is_stale(const queue::value_type& entry, state as, const member_array& all);
  static void sweep(queue& gone, state as, duration kept, const swim_context& at);

  queue dead_;
  queue left_;
  deadline_set<alarm> alarms_;
};

}  // namespace troupe::membership
