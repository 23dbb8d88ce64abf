#include "router/calls/replica_health.hpp"

namespace troupe::router {

void update_replica_health(const node_state& node, service_table& services) {
  using balancing::health_flag;
  for (const node_state::replica& replica : node.replicas) {
    balancing::replica_set& replicas = services[replica.service].replicas;
    replicas.set_flag(replica.index, health_flag::unreachable, !node.accepts_calls());
    replicas.set_flag(replica.index, health_flag::draining,
                      node.status == node_status::draining || !replica.is_ready);
    replicas.set_flag(replica.index, health_flag::unresponsive, node.unresponsive);
    replicas.set_flag(replica.index, health_flag::suspected, node.suspected);
    replicas.set_flag(replica.index, health_flag::outside_aperture, replica.is_outside_subset());
    // The router need not ask its own node for its load, because each of that node's responses carries a
    // fresh load report.
    replicas.set_flag(replica.index, health_flag::no_load_probes, node.is_local);
    services[replica.service].split.set_congested(replica.index,
                                                  node.congested && node.serves(replica.service));
  }
}

}  // namespace troupe::router
