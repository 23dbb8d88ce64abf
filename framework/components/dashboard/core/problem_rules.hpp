// The rules by which the dashboard finds problems. framework/docs/guides/dashboard.md lists them with their
// thresholds.
#pragma once

#include <vector>

#include "dashboard/core/cluster_history.hpp"
#include "dashboard/core/problem.hpp"

namespace troupe::dashboard {

/// How long an event without a duration, such as a crash, is listed as a problem.
inline constexpr duration recent_event_window = counter_retention;
/// The shares of calls with server errors at which a warning and a critical problem begin.
inline constexpr double warning_error_share = .01, critical_error_share = .05;

/// Returns the problems that the cluster has now.
std::vector<problem> find_problems(const cluster_history& history);
/// Appends the problems that concern a service or one of its replicas.
void find_service_problems(const cluster_history& history, std::vector<problem>& problems);
/// Appends the problems of the requests and connections that gateways reject.
void find_gateway_problems(const cluster_history& history, std::vector<problem>& problems);

/// Returns true if a node that should be serving is dead, suspected, or fails to respond to polls.
bool is_down(const node_history& node);

}  // namespace troupe::dashboard
