// The interface between a node and its gateway, which is an optional component.
#pragma once

#include <memory>
#include <vector>

#include <troupe/base/endpoint.hpp>
#include <troupe/base/time.hpp>

#include "gateway/interface/route_set.hpp"
#include "net/socket.hpp"

namespace troupe {
class managed_node;
}

namespace troupe::gateway {

struct listening_port {
  net::listening_socket on;
  route_set what;
};

class gateway_handle {
 public:
  virtual ~gateway_handle() noexcept(false) {}  // KJ's destructors may throw

  /// Null if no port serves these routes.
  virtual const endpoint* address_of(route_set what) const = 0;
  /// Rejects new calls, ends streams, and blocks until the calls in flight have completed, for at most
  /// `limit`. Health checks, metrics and trace export keep working until `stop`. Call it at most once, before
  /// `stop`.
  virtual void drain(duration limit) = 0;
  /// Closes the ports, exports the remaining spans for at most `limit`, and joins the thread. Later calls do
  /// nothing. Neither function is thread-safe.
  virtual void stop(duration limit) = 0;
};

/// Starts serving `ports`. This function is null unless the program links troupe::gateway.
/// Throws std::runtime_error if a file is invalid, or if no thread or file descriptor is available.
[[gnu::weak]] std::unique_ptr<gateway_handle> start_gateway(managed_node& node,
                                                            std::vector<listening_port> ports);

}  // namespace troupe::gateway
