// What a node has counted, as Prometheus reads it.
//
// Nothing is kept for it: at each scrape the parts are asked for what they know anyhow. Names and units
// follow https://prometheus.io/docs/practices/naming; labels are services, their methods, codes, and the
// nodes of the cluster.
#pragma once

#include "admin/managed_node.hpp"

namespace troupe {

/// `told` gets what writes the answer, which takes its time, and must run before `of` ends.
void ask_metrics(managed_node& of, std::function<void(std::function<std::string()>)> told);

}  // namespace troupe
