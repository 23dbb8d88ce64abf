// Accepts the connections of a port, and enforces its connection limit (see connection_table.hpp).
//
// If accepting fails, for example because the process is out of file descriptors, the acceptor logs the error
// and closes the connections that never sent a request.
#pragma once

#include <functional>
#include <memory>

#include "http/port/port_state.hpp"
#include "net/event_loop.hpp"
#include "net/listener.hpp"

namespace troupe::http {

struct accepted_connection {
  connection_id id;  // its server must remove this from the connection table when the connection closes
  net::owned_fd socket;
  endpoint peer;
};

/// Must be created, used and destroyed on its event loop.
class acceptor {
 public:
  /// Starts accepting connections on the listening `socket`, and passes them to `serve`. `close_connection`
  /// is called for each connection that the acceptor evicts. The references must outlive the acceptor.
  acceptor(net::event_loop& loop, port_state& port, net::owned_fd socket,
           std::function<void(accepted_connection)> serve,
           std::function<void(connection_id)> close_connection);
  acceptor(const acceptor&) = delete;
  acceptor& operator=(const acceptor&) = delete;
  ~acceptor() { close(); }

  /// Closes the port. Later calls do nothing.
  void close();
  /// Like `close`, but first accepts a batch of the waiting connections, which the kernel would reset.
  void drain();

 private:
  void admit(net::owned_fd socket, const endpoint& peer);
  void on_accept_failed();

  net::event_loop& loop_;
  port_state& port_;
  const log_function log_error_;
  const std::function<void(accepted_connection)> serve_;
  const std::function<void(connection_id)> close_connection_;
  std::size_t handshakes_ = 0;
  std::unique_ptr<net::listener> listener_;
};

}  // namespace troupe::http
