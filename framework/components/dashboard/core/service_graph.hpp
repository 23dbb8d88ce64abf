// The service graph: which services call each other, and which of them is the bottleneck.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "dashboard/core/cluster_history.hpp"

namespace troupe::dashboard {

struct graph_edge {
  std::string caller;  // empty for the calls that no handler made
  std::string service;
  caller_counts counts;  // of the current window
};
/// Returns the edges that had calls in the current window.
std::vector<graph_edge> edges_of(const cluster_history& history);

struct bottleneck {
  std::string service;
  std::string reason;  // a sentence for the user
};
/// Returns the service that sheds the most requests. If no service sheds any, returns the one with the most
/// self time: the total latency of its requests including the network, minus that of the calls that its
/// handlers make. Returns nothing if that time is less than 1.5 times that of another service, or if it is
/// unknown because calls to a dependency time out.
std::optional<bottleneck> find_bottleneck(const cluster_history& history);

}  // namespace troupe::dashboard
