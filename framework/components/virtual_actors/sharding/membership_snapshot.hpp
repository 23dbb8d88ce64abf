// One replica's view of cluster membership, as used for shard placement. It comes from gossip, so it may be
// stale or wrong.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <troupe/detail/method_set.hpp>
#include <troupe/ids.hpp>
#include <troupe/member.hpp>

namespace troupe::sharding {

struct peer {
  troupe::epoch epoch;
  std::string name;
  member_state state = member_state::alive;
  std::uint32_t weight = 0;  // 0 unless the member hosts the service, is set up and is not draining
  /// `starting` until the replica has first been able to use the store, and `not_ready` if it no longer can.
  ready_state readiness = ready_state::ready;
  method_set methods{};
  bool hosts_service = false, is_stuck = false;
};

struct membership_snapshot {
  std::map<node_id, peer> members;  // includes this node; empty until it has joined
  bool isolated = false;            // this node reaches so few members that it assumes it is cut off

  /// Returns null if `node` is not a known member.
  const peer* find(node_id node) const {
    const auto found = members.find(node);
    return found != members.end() ? &found->second : nullptr;
  }
  bool is_alive(node_id node) const {
    const auto* const member = find(node);
    return member != nullptr && member->state == member_state::alive;
  }
  /// Returns true if the process is known to be gone, because it has left or its node has restarted.
  bool has_exited(identity process) const {
    const auto* const member = find(process.node);
    return member != nullptr && (member->epoch > process.epoch ||
                                 (member->epoch == process.epoch && member->state == member_state::left));
  }
};

}  // namespace troupe::sharding
