// Whether a node is ready and live. The health check endpoints and the notifications to systemd both report
// this.
#pragma once

#include <troupe/result.hpp>

#include "membership/gossip_actor.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe {

/// Succeeds if `node` has joined its cluster, is in `ready` mode and has no service that is stuck, starting
/// or not ready. A gateway that validates JWTs must also have its keys. A service that has lost its actor
/// store does not count, because a store outage would then remove all nodes from a load balancer at once. A
/// service that has refused its store does count. The error is `unavailable`, and quotes no exception.
result<void> check_ready(const managed_node& node, const membership::gossip_actor::report& view);

/// Fails with `unavailable` if a service has made no progress for 12 times `server.stuck_timeout`, which is a
/// minute by default. Only a restart of the process can then free its thread. Thread-safe.
result<void> check_live(const managed_node& node);

}  // namespace troupe
