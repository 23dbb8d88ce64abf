// Maps the state of a node to the health flags of its replicas, which the load balancer keeps per service.
#pragma once

#include "router/calls/node_table.hpp"
#include "router/calls/service_table.hpp"

namespace troupe::router {

/// Copies the node's state to the health flags of all replicas that it hosts. Call this after any change to
/// `node` that affects whether it should receive calls.
void update_replica_health(const node_state& node, service_table& services);

}  // namespace troupe::router
