// The status of one node, as the dashboard and the `troupe` command use it. cluster_view/status_reader.hpp
// reads it from a response to `Admin.status`.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <troupe/time.hpp>

#include "cluster_view/core/counters.hpp"

namespace troupe::cluster_view {

/// A service that a node hosts.
struct hosted_service {
  struct rejection {
    std::uint64_t count = 0;
    std::string last_message;
  };

  server_counters counters;
  std::map<std::string, double> metrics;        // by name, summed over all labels but the service
  std::map<std::string, rejection> rejections;  // by reason
  std::string placement;
  bool has_actors = false;
  std::string store_problem;
  std::string unready_reason{};   // may be empty even if the service is not ready
  std::string timeout_warning{};  // empty unless some handlers keep timing out

  /// Returns one of `metrics`, such as "server_streams", or 0 if the node has omitted it.
  double value(const std::string& name) const { return metrics.contains(name) ? metrics.at(name) : 0; }
  /// Like `value`, for a whole number.
  std::uint64_t count(const std::string& name) const {
    return static_cast<std::uint64_t>(std::min(value(name), 1e19));
  }
};

/// A service that a node calls.
struct called_service {
  client_counters counters;
  std::map<std::string, network_counts> network;  // by the replica's node
  std::map<std::string, std::string> ejections;   // the reason for each ejection, by the replica's node
};

/// A node's response to a poll. All counters are cumulative. See `NodeStatus` in idl/troupe/admin.capnp.
struct node_status {
  struct certificate {
    std::string option;
    std::int64_t seconds_left = 0;
    bool needs_renewal = false;
  };
  struct disagreement {
    std::string service, topic, description;
  };
  struct action {
    std::uint64_t number = 0;
    time_point time{};  // on the reader's clock
    std::string service, description;
  };

  std::uint64_t epoch = 0;
  duration uptime{0}, cpu_time{0}, event_loop_lag{0};
  std::uint32_t cores = 0;
  double inbound_connections = 0, outbound_connections = 0;
  std::uint64_t resident_bytes = 0, memory_limit_bytes = 0;
  std::vector<certificate> certificates;
  std::map<std::string, hosted_service> hosted;
  std::map<std::string, called_service> called;  // without the admin service
  std::vector<action> actions;
  std::vector<disagreement> disagreements{};
  gateway_counters gateway{};
  std::map<std::string, double> gateway_metrics{};  // the other metrics of `gateway.listen`, by name
};

/// Returns the status with which to compare `current`, for the increase of its counters in the last
/// `elapsed`. That is `previous` if it comes from the same process, or zeros if the process started within
/// `elapsed`. Otherwise the increase is unknown, and the function returns nothing.
inline std::optional<node_status> find_baseline(const node_status& current,
                                                std::optional<node_status> previous, duration elapsed) {
  if (previous && previous->epoch == current.epoch) return previous;
  if (current.uptime > elapsed) return std::nullopt;
  return node_status{.uptime = current.uptime - elapsed};
}

}  // namespace troupe::cluster_view
