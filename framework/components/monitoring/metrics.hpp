// The Prometheus exporter. It renders a node's built-in metrics, followed by the application's own.
#pragma once

#include "node/admin/managed_node.hpp"

namespace troupe {

/// Collects a snapshot of the metrics asynchronously, and passes `on_ready` a function that renders it in the
/// Prometheus text format. Rendering can be slow, so run that function off the event loop, and before `node`
/// is destroyed.
void collect_metrics(managed_node& node, std::function<void(std::function<std::string()>)> on_ready);

}  // namespace troupe
