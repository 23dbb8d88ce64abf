// The built-in metrics of a node (see base/metric.hpp), for the admin service and the Prometheus exporter.
//
// Nothing is kept between two queries. Each one asks the servers, the routers and the gossip actor for
// statistics that they maintain anyway.
#pragma once

#include <functional>
#include <vector>

#include "base/metric.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe {

struct node_snapshot {
  // One for each event loop.
  std::vector<server::server_actor::report> servers;
  std::vector<router::router_actor::stats_snapshot> routers;
  membership::gossip_actor::report gossip;
  duration loop_delay{0};  // the time that the slowest event loop took to respond
};

/// Queries the actors of `node`, and calls `on_ready` on an event loop.
void take_snapshot(managed_node& node, std::function<void(node_snapshot)> on_ready);

/// Returns the metrics of a snapshot of `node`, merged across its event loops. Thread-safe.
metric_set build_metrics(const node_snapshot& snapshot, const managed_node& node);

}  // namespace troupe
