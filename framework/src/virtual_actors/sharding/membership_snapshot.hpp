// What membership says to one replica of virtual actors. It may be late, and it may be wrong.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <troupe/base/ids.hpp>

namespace troupe::sharding {

enum class presence : std::uint8_t { alive, suspect, dead, left };

struct peer {
  troupe::epoch epoch;
  std::string name;
  presence is = presence::alive;
  std::uint32_t weight = 0;  // 0: it is no replica of the service that is ready
};

struct membership_snapshot {
  std::map<node_id, peer> members;  // this node, too; none before it has joined
  bool isolated = false;            // it reaches so few that it has stopped to suspect them

  /// Null where it is not known.
  const peer* find(node_id node) const {
    const auto found = members.find(node);
    return found != members.end() ? &found->second : nullptr;
  }
  bool reaches(node_id node) const {
    const auto* const known = find(node);
    return known != nullptr && known->is == presence::alive;
  }
};

}  // namespace troupe::sharding
