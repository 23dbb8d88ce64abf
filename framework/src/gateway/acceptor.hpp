// Accepts connections at all of the gateway's ports, and applies the connection limit to them.
//
// An error on a connection ends only that connection. If the process runs out of file descriptors, the
// acceptor logs that, closes silent connections, and tries again after a pause.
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

/// For the gateway's thread only.
class acceptor final : private kj::TaskSet::ErrorHandler {
 public:
  /// The arguments must outlive the acceptor.
  acceptor(kj::AsyncIoContext& io, const options& config, const node_interface& node);

  /// `socket` is listening and non-blocking. Call this before `run`.
  void add_port(route_set kind, net::owned_fd socket, kj::Own<protocol> handler);
  /// Accepts connections until the promise is dropped.
  kj::Promise<void> run();
  /// Closes the ports, and resolves when the requests in flight have been answered. Drop the promise of `run`
  /// first.
  kj::Promise<void> close();

 private:
  struct port {
    route_set kind;
    net::owned_fd socket;
    kj::Own<kj::UnixEventPort::FdObserver> observer;
    kj::Own<protocol> handler;
  };

  kj::Promise<void> accept_forever(port& listener);
  /// Accepts pending connections, and resolves when it is time to look for more.
  kj::Promise<void> accept_batch(port& listener);
  void admit(port& listener, net::owned_fd socket, const endpoint& peer);
  kj::Own<kj::AsyncIoStream> wrap(net::owned_fd socket);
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
