// Probes: what a replica is asked for its load by, beside the calls that are made anyhow.
#include "router/core/call_manager.hpp"

namespace troupe::router {

// With first attempts, so that the rate of probes follows the rate of calls: further attempts, of which there
// are more when replicas are in trouble, add none.
void call_manager::send_probes(service_ref service, time_point now, actions& out) {
  balancing::replica_set& replicas = services_[service].replicas;
  while (const auto due = replicas.probe_due(random_, now)) {
    ++counted_.probes;
    out.push_back(probe{replicas.node_of(*due), service});
  }
}

void call_manager::load_told(node_id by, service_ref service, const rpc::load_report& load, time_point now) {
  const auto* replica = links_.find_replica(by, service);
  if (replica == nullptr) return;
  ++counted_.probes_answered;
  balancing::replica_set& replicas = services_[service].replicas;
  replicas.probed(replica->index, replicas.life_of(replica->index), load, now);
}

}  // namespace troupe::router
