// The factory for all connections of an event loop, both dialed and accepted.
//
// It applies the node's connection limits and chooses the transport (plaintext or TLS) for each connection.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include <troupe/endpoint.hpp>
#include <troupe/result.hpp>

#include "net/connection.hpp"
#include "net/connection_limits.hpp"
#include "net/event_loop.hpp"
#include "net/socket.hpp"
#include "net/transport_socket.hpp"

namespace troupe::net {

class connector {
 public:
  /// Creates the transport for a socket. `fd` is non-blocking and, on the dialing side, may still be
  /// connecting. `fd` stays open for the transport's lifetime, and the transport must not close it. `peer` is
  /// the remote address.
  using transport_factory =
      std::function<std::unique_ptr<transport_socket>(int fd, side role, const endpoint& peer)>;

  /// `loop` must outlive the connector. The default transport is plain TCP.
  connector(event_loop& loop, const connection_limits& limits, transport_factory factory = make_tcp_transport)
      : loop_(loop), limits_(limits), factory_(std::move(factory)) {}

  /// Creates a connection to `address`, which the caller must then start. `event_owner` is notified when the
  /// connection opens or fails. Returns `unavailable` if connecting fails immediately.
  result<std::unique_ptr<connection>> dial(const endpoint& address, connection::owner& event_owner) const;
  /// Wraps an accepted socket in a connection, which the caller must then start. The connection accepts only
  /// small frames until `connection::complete_handshake` is called.
  std::unique_ptr<connection> adopt(owned_fd fd, const endpoint& peer, connection::owner& event_owner) const;

  static std::unique_ptr<transport_socket> make_tcp_transport(int fd, side role, const endpoint& peer);

 private:
  std::unique_ptr<connection> make_connection(owned_fd fd, side role, const endpoint& peer,
                                              connection::owner& event_owner) const;

  event_loop& loop_;
  connection_limits limits_;
  transport_factory factory_;
};

}  // namespace troupe::net
