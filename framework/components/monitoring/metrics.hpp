// The Prometheus exporter. It renders a node's built-in metrics, followed by the application's own.
#pragma once

#include "node/admin/node_metrics.hpp"

namespace troupe {

/// Returns the Prometheus text format. This can be slow, so call it off the node's event loops.
std::string render_metrics(const node_snapshot& snapshot, const managed_node& node);

}  // namespace troupe
