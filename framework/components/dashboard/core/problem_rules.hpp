// The rules by which the dashboard finds problems. framework/docs/guides/dashboard.md lists them with their
// thresholds.
#pragma once

#include <vector>

#include "dashboard/core/cluster_history.hpp"
#include "dashboard/core/problem.hpp"

namespace troupe::dashboard {

/// How long an event without a duration, such as a crash, is listed as a problem.
inline constexpr duration recent_event_window = counter_retention;

/// Returns the problems that the cluster has now.
std::vector<problem> find_problems(const cluster_history& history);
/// Appends the problems that concern a whole node, or the gateway's view of the nodes.
void find_node_problems(const cluster_history& history, std::vector<problem>& problems);
/// Appends the problems that concern a service or one of its replicas.
void find_service_problems(const cluster_history& history, std::vector<problem>& problems);

/// Returns true if a node that should be serving is dead, suspected, or fails to respond to polls.
bool is_down(const node_history& node);

}  // namespace troupe::dashboard
