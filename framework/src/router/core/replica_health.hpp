// What speaks for and against a node, as the statistics of its services are told: they keep it a replica.
#pragma once

#include "router/core/node_table.hpp"
#include "router/core/service_table.hpp"

namespace troupe::router {

/// To be called after any change of the node's link, status, silence, suspicion, or place in a window.
void update_replica_health(const node_state& node, service_table& services);

}  // namespace troupe::router
