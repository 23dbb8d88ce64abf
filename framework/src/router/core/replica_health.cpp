#include "router/core/replica_health.hpp"

namespace troupe::router {

void update_replica_health(const node_state& node, service_table& services) {
  using balancing::health_flag;
  for (const node_state::replica& replica : node.replicas) {
    balancing::replica_set& replicas = services[replica.service].replicas;
    replicas.set(replica.index, health_flag::unreachable, !node.takes_calls());
    replicas.set(replica.index, health_flag::draining, node.status == node_status::draining);
    replicas.set(replica.index, health_flag::unresponsive, node.silent);
    replicas.set(replica.index, health_flag::suspected, node.suspected);
    replicas.set(replica.index, health_flag::degraded, node.degraded);
    replicas.set(replica.index, health_flag::outside_aperture, replica.is_outside());
    replicas.set(replica.index, health_flag::no_load_probes, node.probes == probes::ignored);
  }
}

}  // namespace troupe::router
