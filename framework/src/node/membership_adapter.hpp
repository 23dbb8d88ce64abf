// From what gossip says of a member to what the router is told of a node: neither room knows the other.
#pragma once

#include "router/node_change.hpp"
#include <troupe/membership/swim/member.hpp>

namespace troupe {

router::node_change node_change_of(const membership::member& who);

}  // namespace troupe
