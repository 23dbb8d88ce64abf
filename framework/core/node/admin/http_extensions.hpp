// The entry points of the optional components that serve HTTP. They are weak symbols, which are null unless
// the program links the component. They throw `std::runtime_error` if a configured file is invalid, or if no
// thread or file descriptor is available.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/options/node_options.hpp>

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

/// Returns the value of an environment variable, or an empty string if it is not set.
using variable_reader = std::function<std::string(const std::string& name)>;

/// Part of `troupe::monitoring`. Overwrites the options for which one of OpenTelemetry's standard variables
/// is set, and returns warnings, which contain no secrets. Valid options remain valid.
[[gnu::weak]] std::vector<std::string> apply_otel_variables(node_options& options,
                                                            const variable_reader& read);

/// Starts `troupe::gateway` on `socket`. A drain asks clients to reconnect elsewhere, rejects calls on new
/// connections, ends response streams, and waits for the calls in flight.
[[gnu::weak]] std::unique_ptr<node_extension> start_gateway(managed_node& node, net::listening_socket socket,
                                                            const gateway::options& config);

}  // namespace troupe
