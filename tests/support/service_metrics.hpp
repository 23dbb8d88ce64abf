// Reads the metrics of a service through the admin service, as the dashboard and the `troupe` command do.
#pragma once

#include <string>

#include <troupe/admin.troupe.hpp>
#include <troupe/node.hpp>

#include "cluster_view/status_reader.hpp"

namespace troupe::test {

/// Throws if `server` does not host `service`. The node calls itself, because a status contains real CPU
/// times, which would make a simulated network nondeterministic.
inline cluster_view::hosted_service service_metrics_of(const node& server, const std::string& service) {
  const auto reply = server.client<admin::Admin>().status().to_node(server.self().node).result().wait();
  return read_status(reply.value(), time_point{}).value().hosted.at(service);
}

}  // namespace troupe::test
