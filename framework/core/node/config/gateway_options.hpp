// The parameters that a node passes to its gateway. The component declares and validates the options.
#pragma once

#include <cstddef>

#include <troupe/options/gateway.hpp>
#include <troupe/time.hpp>

namespace troupe::gateway {

/// The parameters that are not options. Only tests change them.
struct tuning {
  /// A request fails if `authenticator` takes longer than this.
  duration authenticator_timeout = std::chrono::seconds(5);
  /// The maximum size of the request line and headers. Each line counts as its length plus 32 bytes.
  std::size_t max_header_bytes = 32u << 10;
  /// A connection is closed if the headers of a request do not arrive within this time.
  duration header_timeout = std::chrono::seconds(15);
  /// A request is rejected if its body does not arrive within this time, or an upload stalls for this long.
  duration body_timeout = std::chrono::seconds(30);
  /// A connection is closed if output is pending and the client reads none of it for this long.
  duration write_timeout = std::chrono::seconds(30);
  /// The longest time for a unary call that has no valid credentials.
  duration unauthenticated_timeout = std::chrono::seconds(30);
  /// The longest timeout that a client can request with the header grpc-timeout or Connect-Timeout-Ms.
  duration max_timeout = std::chrono::hours(24);
};

struct options : gateway_options, tuning {
  bool authenticates_users() const { return jwt.is_enabled() || authenticator != nullptr; }
  /// Returns true if any way to authenticate clients is configured.
  bool authenticates() const { return !tokens.empty() || !client_ca.empty() || authenticates_users(); }
  /// Returns true if only the methods that are marked as anonymous may be called without credentials.
  bool requires_credentials() const { return authenticates() && !allow_anonymous; }

  /// True if the clients are part of this node. They can then call all methods, whether or not they are
  /// exposed, under the node's own identity and with any metadata.
  bool is_outbound = false;
};

}  // namespace troupe::gateway
