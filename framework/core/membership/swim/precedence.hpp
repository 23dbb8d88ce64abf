// Conflict resolution: decides which of two claims about a member's state is newer.
//
// A claim consists of an epoch (the start time of the member's process), a SWIM incarnation number and a
// state. The winner of two claims does not depend on the order in which they arrive, so all nodes converge to
// the same view (SWIM, section 4.2, extended with epochs).
#pragma once

#include <cstdint>

#include "membership/swim/message.hpp"

namespace troupe::membership {

struct claim {
  troupe::epoch epoch;
  std::uint64_t incarnation = 0;
  membership::state state = membership::state::alive;
  friend bool operator==(const claim&, const claim&) = default;
};

inline claim claim_of(const update& member_update) {
  return {member_update.subject.epoch, member_update.incarnation, member_update.state};
}

/// Returns true if `incoming` replaces `current` as a member's state. The first rule that applies decides:
/// 1. The higher epoch (a later run of the member's process) wins.
/// 2. `left` wins regardless of the incarnation, and is never replaced within the same epoch.
/// 3. The higher SWIM incarnation number wins. Only the member itself increments it.
/// 4. `dead` beats `suspect`, which beats `alive`.
constexpr bool supersedes(const claim& incoming, const claim& current) {
  if (incoming.epoch != current.epoch) return incoming.epoch > current.epoch;
  const bool current_is_left = current.state == state::left;
  const bool incoming_is_left = incoming.state == state::left;
  if (current_is_left || incoming_is_left) return incoming_is_left && !current_is_left;
  if (incoming.incarnation != current.incarnation) return incoming.incarnation > current.incarnation;
  return incoming.state > current.state;
}

/// Alive and suspect members are "live". They are probed, receive gossip, and count toward the cluster size.
constexpr bool is_live(state value) { return value == state::alive || value == state::suspect; }

}  // namespace troupe::membership
