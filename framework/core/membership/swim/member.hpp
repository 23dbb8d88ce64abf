// Cluster members and membership events, as the membership protocol reports them to the rest of a node. These
// are plain values that can be copied between threads.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/time.hpp>

#include "membership/swim/message.hpp"

namespace troupe::membership {

/// A snapshot of everything that the local node knows about one member.
struct member {
  identity id;
  /// SWIM's incarnation number, which orders the updates about one run of the member's process. Only the
  /// member itself increments it.
  std::uint64_t incarnation = 0;
  membership::state state = membership::state::alive;
  membership::mode mode = membership::mode::joining;
  std::string name;
  endpoint address;
  membership::registration registration;
  time_point state_since{};  // when this node last changed `state` or started a new suspicion
  node_id reporter;          // who reported this member as suspect or dead
  duration round_trip{0};    // smoothed round-trip time; 0 until measured
};

/// The kinds of change to a member.
enum class event_kind : std::uint8_t {
  joined,  // a new node, or a known node that has restarted
  /// The member's lifecycle phase (`mode`), address or services changed.
  changed,
  suspected,
  refuted,  // alive again without a restart, after being suspect or dead
  died,
  left,       // left gracefully; also sent for the local node if another process took its name
  forgotten,  // removed from the member list, some time after it died or left
};
inline std::string_view to_string(event_kind value) {
  constexpr std::array names{"joined", "changed", "suspected", "refuted", "died", "left", "forgotten"};
  return names.at(static_cast<std::size_t>(value));
}

/// One change to one member.
struct event {
  event_kind kind;
  member subject;  // the member's complete state after the event
};

}  // namespace troupe::membership
