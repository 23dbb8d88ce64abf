// The JSON documents that the dashboard's page fetches from /api/dashboard/VIEW. They are private to that
// page, and may change with any release. Times are in milliseconds since the Unix epoch, durations are in
// microseconds, rates are per second, and null means "no data".
//
//   summary                the problems, the services and the service graph
//   service?service=NAME   the methods and replicas of a service
//   nodes                  all nodes and all events
//   history                the time series and events of the whole cluster
//   history?service=NAME   those of a service and its replicas
//   history?node=NAME      those of a node
#pragma once

#include <map>
#include <string>
#include <string_view>

#include <troupe/result.hpp>

#include "dashboard/core/cluster_history.hpp"
#include "dashboard/core/problem.hpp"

namespace troupe::dashboard {

struct view_source {
  const cluster_history& history;
  const problem_log& problems;
  time_point now;
  /// The Unix time minus the monotonic time.
  duration clock_offset;
  std::string_view cluster, gateway;  // their names
};

/// Returns the view `name`. Fails with `not_found` if the view, or the service or node that `parameters`
/// name, is unknown.
result<std::string> render_view(const view_source& source, std::string_view name,
                                const std::map<std::string, std::string>& parameters);

}  // namespace troupe::dashboard
