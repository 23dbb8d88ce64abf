// Accepts connections on one or more of the gateway's ports, and enforces a connection limit across them (see
// connection_table.hpp).
//
// If accepting fails, for example because the process is out of file descriptors, the acceptor logs the error
// and closes the connections that never sent a request.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "gateway/connection_table.hpp"
#include "gateway/node_interface.hpp"
#include "net/event_loop.hpp"
#include "net/listener.hpp"
#include "node/admin/gateway_handle.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

struct accepted_connection {
  connection_id id;  // its server must remove this from the connection table when the connection closes
  net::owned_fd socket;
  endpoint peer;
};

/// Must be created, used and destroyed on its event loop.
class acceptor {
 public:
  using connection_server = std::function<void(route_set, accepted_connection)>;

  /// `close_connection` is called for each connection that the acceptor evicts. The references must outlive
  /// the acceptor.
  acceptor(net::event_loop& loop, const options& config, connection_table& table, log_function log_error,
           std::function<void(connection_id)> close_connection);
  acceptor(const acceptor&) = delete;
  acceptor& operator=(const acceptor&) = delete;
  ~acceptor() { close(); }

  /// Starts accepting connections on `port`, and passes them to `serve`.
  void add_port(listening_port port, connection_server serve);
  /// Closes all ports.
  void close();

 private:
  void admit(route_set routes, net::owned_fd socket, const endpoint& peer, const connection_server& serve);
  void on_accept_failed();

  net::event_loop& loop_;
  const options& config_;
  connection_table& table_;
  log_function log_error_;
  std::function<void(connection_id)> close_connection_;
  std::vector<std::unique_ptr<net::listener>> listeners_;
};

}  // namespace troupe::gateway
