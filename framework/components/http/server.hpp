// An HTTP/1.1 and HTTP/2 server on the node's event loop. It moves bytes between sockets, TLS and the sans-IO
// sessions in http/codec, and runs their timers. Its owner accepts the connections.
//
// With TLS, ALPN selects the version. Without TLS, a connection that starts with the HTTP/2 preface uses
// HTTP/2 ("prior knowledge").
#pragma once

#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "http/connection.hpp"
#include "net/timer.hpp"

namespace troupe::http {

/// Owns the connections, runs them in batches, and multiplexes their deadlines onto one timer. Must be
/// created, used and destroyed on the event loop.
class server final : private connection::owner {
 public:
  server(net::event_loop& loop, const limits& config);
  /// Closes all connections, and destroys their handlers.
  ~server();
  server(const server&) = delete;
  server& operator=(const server&) = delete;

  /// Serves an accepted, non-blocking socket. `id` must be unique. If `tls` is null, the connection is
  /// cleartext. `tls` need not outlive the call.
  void add_connection(connection_id id, net::owned_fd socket, const tls_server_config* tls,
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
  void run_soon(connection& conn) override;
  void move_timer(connection_id id, time_point previous, time_point deadline) override;
  bool admit_handshake_step() override;
  void on_closed(connection& conn) override;
  void post_batch();
  void run_batch();
  void on_timer();

  shared_state shared_;
  std::map<connection_id, std::unique_ptr<connection>> open_;
  std::vector<connection*> scheduled_;  // null for a connection that has closed
  std::set<std::pair<time_point, connection_id>> deadlines_;
  std::unique_ptr<net::timer> timer_;
  int handshake_steps_ = 0;  // since the last batch
  bool is_batch_posted_ = false;
  /// Jobs on the event loop hold a weak reference, because they can outlive the server.
  const std::shared_ptr<server*> self_ = std::make_shared<server*>(this);
};

}  // namespace troupe::http
