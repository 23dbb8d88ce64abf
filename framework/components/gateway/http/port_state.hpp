// The state of one HTTP port that all event loops share, so that its limits apply to the node as a whole.
#pragma once

#include <cstddef>
#include <optional>

#include "gateway/client_limits.hpp"
#include "gateway/connection_table.hpp"
#include "gateway/http/server_certificate.hpp"
#include "gateway/node_interface.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

/// Each member is thread-safe.
struct port_state {
  /// The references must outlive this object. Throws `std::runtime_error` if the certificate cannot be
  /// loaded.
  port_state(route_set routes, const options& config, const node_interface& node, std::size_t max_connections)
      : serves_calls(routes == route_set::calls),
        connections(max_connections),
        limits(config, node.pool_threads, max_connections),
        log_internal_error(node.make_throttled_log()),
        log_call_error(node.make_throttled_log()) {
    if (serves_calls && !config.listen.empty() && !config.certificate.empty())
      certificate.emplace(config, node);
  }

  /// TLS, proxies, the path prefix and the access log apply only if this is true.
  const bool serves_calls;
  connection_table connections;
  client_limits limits;
  std::optional<server_certificate> certificate;
  const log_function log_internal_error, log_call_error;
};

}  // namespace troupe::gateway
