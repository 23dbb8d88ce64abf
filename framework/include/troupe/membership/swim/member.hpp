// What the core tells its actor: members, whole, and what happened to them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/membership/swim/message.hpp>

namespace troupe::membership {

/// One node as another one sees it, everything brought together.
struct member {
  identity id;
  std::uint64_t incarnation = 0;
  membership::state state = membership::state::alive;
  membership::mode mode = membership::mode::joining;
  std::string name;
  endpoint address;
  membership::registration registration;
  time_point state_since{};             // when `state` last changed here
  node_id reporter;                     // who said suspect or dead
  duration round_trip{0};               // smoothed; 0 until measured
  std::uint8_t worker_lag = 0;          // as it says itself: 0, its workers keep up, to `max_worker_lag`
  bool degraded = false;                // packets to or from it get lost, say enough independent observers
  std::vector<node_id> loss_reporters;  // who says so, also while they are too few
};

/// How far a service's interface has grown at a member: the ordinal behind the last of the interface's own
/// methods that it has, and how many it has in all. During an upgrade the furthest is asked for the schema.
using interface_revision = std::pair<std::uint64_t, std::uint64_t>;
interface_revision interface_revision_of(const member& at, std::string_view service);

/// Why the actor is told of a member. Every change is one event, and `subject` is the new truth whole.
enum class event_kind : std::uint8_t {
  joined,   // a new node, or a new life of a known one: a higher epoch supersedes the old process
  changed,  // its mode, address, document, lag, or whether it is degraded
  suspected,
  refuted,  // alive again, after suspect or dead, in the same life
  died,
  left,       // of itself: it left, or another process has taken its name; either way it must stop
  forgotten,  // dead or left for long; no longer in members()
};
std::string_view to_string(event_kind value);

struct event {
  event_kind kind;
  member subject;  // as it is after the event
};

}  // namespace troupe::membership
