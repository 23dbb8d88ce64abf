// The interface between a node and its gateway, which is an optional component.
#pragma once

#include <memory>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/time.hpp>

#include "net/socket.hpp"
#include "node/admin/node_extension.hpp"
#include "node/admin/route_set.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe {
class managed_node;
}

namespace troupe::gateway {

struct listening_port {
  net::listening_socket socket;
  route_set routes;
};

class gateway_handle : public node_extension {
 public:
  /// Returns the bound address of the port that serves `routes`, or null if there is no such port.
  virtual const endpoint* address_of(route_set routes) const = 0;
  /// Asks clients to reconnect elsewhere, rejects calls on new connections, ends response streams, and blocks
  /// until the calls in flight have completed or `timeout` has elapsed. Health checks, metrics and trace
  /// export keep working until `stop`. Call this at most once, before `stop`. Not thread-safe.
  void drain(duration timeout) override = 0;
  /// Closes the ports, waits at most `timeout` for the remaining calls and the export of spans, and joins the
  /// gateway's threads. Later calls do nothing. Not thread-safe.
  void stop(duration timeout) override = 0;
};

/// Starts serving `ports`. This is a weak symbol, which is null unless the program links `troupe::gateway`.
/// Throws `std::runtime_error` if a configured file is invalid, or if no thread or file descriptor is
/// available.
[[gnu::weak]] std::unique_ptr<gateway_handle> start_gateway(managed_node& node,
                                                            std::vector<listening_port> ports,
                                                            options config);

}  // namespace troupe::gateway
