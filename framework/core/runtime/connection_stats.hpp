// Statistics of one inbound or outbound connection, as listed by the admin service.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include <troupe/principal.hpp>

#include "net/connection.hpp"

namespace troupe::runtime {

struct connection_stats {
  std::string node;  // empty until the peer has identified itself
  std::string address;
  std::string state;  // such as "connecting", "open" or "draining"
  std::uint64_t queued_bytes = 0, sent_bytes = 0, received_bytes = 0;
  std::string authentication;  // how the peer authenticated, such as "key" or "spiffe://shop/node/cart-1"
};

inline std::string describe_authentication(const net::connection& connection) {
  if (const auto* const peer_principal = connection.peer_identity()) return to_string(*peer_principal);
  if (connection.authentication() == net::peer_auth::retired_key) return "retired key";
  return connection.authentication() == net::peer_auth::key ? "key" : "none";
}

inline connection_stats make_connection_stats(const net::connection& connection, std::string node,
                                              std::string address, std::string state) {
  return {std::move(node),
          std::move(address),
          std::move(state),
          connection.queued_bytes(),
          connection.sent_bytes(),
          connection.received_bytes(),
          describe_authentication(connection)};
}

}  // namespace troupe::runtime
