// The membership events and operator actions that the dashboard lists and marks on its charts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <string>

#include <troupe/time.hpp>

#include "membership/swim/event_history.hpp"

namespace troupe::dashboard {

struct event {
  std::uint64_t id = 0;
  time_point time{};
  /// "action" for an operator's action, "restarted", or the name of a `membership::event_kind`.
  std::string kind;
  std::set<std::string> nodes;  // several if an operator took the same action on all of them
  std::string service;          // the target of an action, or empty
  std::string description;      // a sentence without its subject, which is the node or the operator
};

/// Not thread-safe.
class event_timeline {
 public:
  /// The limit on membership events, and separately on actions. The oldest ones are dropped.
  static constexpr std::size_t max_events = 256;

  /// `is_restart` means that the event shows a new process of a node that had not left gracefully.
  void add_membership_event(const membership::past_event& change, bool is_restart);
  /// Adds an operator's action. Equal actions within a few seconds become one event, because a command can
  /// be sent to many nodes.
  void add_action(time_point time, const std::string& node, const std::string& service,
                  const std::string& description);

  const std::deque<event>& membership_events() const { return membership_events_; }
  const std::deque<event>& actions() const { return actions_; }

 private:
  void append(std::deque<event>& list, event added);

  std::deque<event> membership_events_, actions_;
  std::uint64_t last_id_ = 0;
};

}  // namespace troupe::dashboard
