// An HTTP/1.1 and HTTP/2 server on the node's event loop. It moves bytes between sockets, TLS and the sans-IO
// sessions in http/codec, and runs their timers. Its owner accepts the connections.
//
// With TLS, ALPN selects the version. Without TLS, a connection that starts with the HTTP/2 preface uses
// HTTP/2 ("prior knowledge").
#pragma once

#include <cstdint>
#include <memory>

#include <troupe/result.hpp>

#include "http/codec/exchange.hpp"
#include "http/codec/limits.hpp"
#include "http/codec/session.hpp"
#include "net/event_loop.hpp"
#include "net/socket.hpp"
#include "net/tls_server.hpp"

namespace troupe::http {

using connection_id = std::uint64_t;

/// The application's state for one connection. The server destroys it when the connection has closed. The
/// destructor must not call into the server.
class connection_handler : public session_handler {
 public:
  /// Called after a successful TLS handshake, before the first request.
  virtual void on_tls_established(const net::tls_server_session& tls) = 0;
  /// Called if the TLS handshake has failed, with the error of `tls_server_session::handshake`.
  virtual void on_tls_failed(const error& reason) = 0;
  /// Called when a step of the TLS handshake has to wait for those of other connections.
  virtual void on_tls_deferred() {}
  /// Called after each read from the socket, before the requests in it. See `transport_socket::arrival_time`.
  /// Also called with 0 when reading resumes after backpressure.
  virtual void on_input(duration /*arrival_time*/) {}
  /// Called after each event of the connection.
  virtual void on_memory(connection_memory /*used*/) {}
};

/// Must be created, used and destroyed on the event loop.
class server {
 public:
  server(net::event_loop& loop, const limits& config);
  /// Closes all connections, and destroys their handlers.
  ~server();
  server(const server&) = delete;
  server& operator=(const server&) = delete;

  /// Serves an accepted, non-blocking socket. `id` must be unique. If `tls` is null, the connection is
  /// cleartext. `tls` need not outlive the call.
  void add_connection(connection_id id, net::owned_fd socket, const net::tls_server_config* tls,
                      std::unique_ptr<connection_handler> handler);
  /// Closes a connection immediately, and destroys its handlers. Ignores an unknown `id`. Must not be called
  /// from a handler.
  void close_connection(connection_id id, end_reason reason);
  /// Asks the clients to reconnect elsewhere: HTTP/2 connections get GOAWAY, and HTTP/1.1 responses get
  /// "Connection: close". Requests in flight complete. Connections that are added later may send one request.
  void drain();
  /// Asks one client to use a new connection for further requests. May be called from a handler.
  void drain_connection(connection_id id);
  /// Returns true if any response has bytes that have not yet been written to a socket.
  bool has_unsent_output() const;

 private:
  class connection_set;
  std::shared_ptr<connection_set> connections_;  // Jobs on the loop hold weak references.
};

}  // namespace troupe::http
