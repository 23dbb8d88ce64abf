// The entry points of the optional components that serve HTTP. They are weak symbols, which are null unless
// the program links the component. They throw `std::runtime_error` if a configured file is invalid, or if no
// thread or file descriptor is available.
#pragma once

#include <memory>
#include <optional>

#include "net/socket.hpp"
#include "node/admin/node_extension.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe {

class managed_node;

/// Starts `troupe::monitoring`: health checks and metrics on `socket` if there is one, and the export of
/// spans if `config.otlp_endpoint` is set. A drain makes the readiness checks fail, and affects nothing else.
[[gnu::weak]] std::unique_ptr<node_extension> start_monitoring(managed_node& node,
                                                               std::optional<net::listening_socket> socket,
                                                               const gateway::options& config);

/// Starts `troupe::gateway` on `socket`. A drain asks clients to reconnect elsewhere, rejects calls on new
/// connections, ends response streams, and waits for the calls in flight.
[[gnu::weak]] std::unique_ptr<node_extension> start_gateway(managed_node& node, net::listening_socket socket,
                                                            const gateway::options& config);

}  // namespace troupe
