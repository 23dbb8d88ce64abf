// The gateway's listener. It accepts connections on all of the gateway's ports and enforces the connection
// limit across them (see connection_table.hpp).
//
// An error on a connection closes only that connection. If accepting fails, for example because the process
// is out of file descriptors, the acceptor logs the error, closes the connections that never sent a request,
// and retries after a delay.
#pragma once

#include <map>
#include <memory>

#include <kj/async-io.h>
#include <kj/async-unix.h>
#include <kj/async.h>
#include <kj/vector.h>

#include <troupe/gateway/interface/options.hpp>

#include "gateway/connection_table.hpp"
#include "gateway/memory_budget.hpp"
#include "gateway/node_interface.hpp"
#include "gateway/protocol.hpp"
#include "net/socket.hpp"

namespace troupe::gateway {

/// Accepts connections on all of the gateway's ports, and enforces the connection limit across them. Must be
/// used only on the gateway's thread.
class acceptor final : private kj::TaskSet::ErrorHandler {
 public:
  /// The arguments must outlive the acceptor.
  acceptor(kj::AsyncIoContext& io, const options& config, const node_interface& node);

  /// Adds a port whose connections are served by `handler`. Call this before `run`. REQUIRES: `socket` is
  /// listening and non-blocking.
  void add_port(route_set routes, net::owned_fd socket, kj::Own<protocol> handler);
  /// Accepts connections on all ports until the returned promise is destroyed.
  kj::Promise<void> run();
  /// Stops listening on all ports, and resolves when the requests in flight have completed. Destroy the
  /// promise returned by `run` before calling this.
  kj::Promise<void> close();

 private:
  struct port {
    route_set routes;
    net::owned_fd socket;
    kj::Own<kj::UnixEventPort::FdObserver> observer;
    kj::Own<protocol> handler;
  };

  kj::Promise<void> accept_forever(port& listener);
  /// Accepts a batch of pending connections. The returned promise resolves when it is time to accept the next
  /// batch.
  kj::Promise<void> accept_batch(port& listener);
  void admit(port& listener, net::owned_fd socket, const endpoint& peer);
  kj::Own<kj::AsyncIoStream> wrap_socket(net::owned_fd socket);
  void evict(connection_id id);
  void taskFailed(kj::Exception&& failure) override;

  kj::AsyncIoContext& io_;
  kj::Timer& timer_;
  const options& config_;
  const node_interface& node_;
  const std::shared_ptr<connection_table> table_;
  const std::shared_ptr<memory_budget> budget_;
  kj::Vector<port> ports_;
  std::map<connection_id, kj::Own<kj::PromiseFulfiller<void>>> evictions_;
  kj::TaskSet connections_;
};

}  // namespace troupe::gateway
