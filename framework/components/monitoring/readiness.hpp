// Readiness checks for a node and for a service, based on this node's view of the membership.
#pragma once

#include <string>
#include <vector>

#include <troupe/result.hpp>

#include "membership/gossip_actor.hpp"
#include "membership/swim/member.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe {

/// Returns the sorted, distinct names of the services on live members. The admin service, which every node
/// has, is excluded.
std::vector<std::string> live_service_names(const std::vector<membership::member>& members);

/// Succeeds if `node` has joined its cluster, is in `ready` mode and has no service that is stuck,
/// starting or not ready. A service that has lost its actor store does not count, because a store outage
/// would then remove all nodes from a load balancer at once.
result<void> node_readiness(const membership::gossip_actor::report& view, const managed_node& node);

/// Succeeds if `service` has at least one replica on a live member in `ready` mode, not counting replicas
/// that are starting, not ready, or stuck (that have work but make no progress).
/// REQUIRES: `live_service_names` has the service.
result<void> service_readiness(const std::vector<membership::member>& members, const std::string& service);

}  // namespace troupe
