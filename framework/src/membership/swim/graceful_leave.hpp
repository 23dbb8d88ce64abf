// The end of a node that leaves: it says so until enough have acknowledged it, or its time is up.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>
#include <troupe/membership/swim/message.hpp>

#include "base/deadline_set.hpp"

namespace troupe::membership {

struct swim_context;

class graceful_leave {
 public:
  /// The longest time for which a leave is repeated.
  static constexpr duration leave_limit = 2s;

  /// This node has left. Says so to options::leave_fanout peers, for at most `leave_limit`.
  void begin(const swim_context& at);
  void receive_ack(const packet& ack, const swim_context& at);
  /// What others say meanwhile. Of those who leave as well nobody waits for the other: a whole cluster that
  /// ends would else wait for its last ones to hear each other.
  void hear(const packet& incoming, const endpoint& reply_to, const swim_context& at);
  void tick(const swim_context& at);
  /// Nothing is to be waited for any more.
  bool is_over() const { return alarms_.next() == never; }
  time_point next_deadline() const { return alarms_.next(); }

 private:
  enum class alarm : std::uint8_t { repeat, count };

  void say(const swim_context& at);
  void tell_others(const swim_context& at) const;
  void excuse(node_id who, const swim_context& at);
  void excuse_gone(const packet& incoming, const swim_context& at);
  /// Without an answer.
  std::ptrdiff_t times_asked(node_id who) const;
  std::size_t wanted(const swim_context& at) const;

  std::map<std::uint64_t, node_id> asked_;  // by sequence, not acknowledged yet
  std::vector<node_id> acknowledged_;       // by them
  std::vector<node_id> excused_;            // held for live, and gone or leaving
  time_point ends_ = never;
  deadline_set<alarm> alarms_;
};

}  // namespace troupe::membership
