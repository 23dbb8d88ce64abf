// The part of `ingress` that accepts connections and hands them to their event loops.
#include <memory>
#include <utility>

#include "net/unix_socket.hpp"
#include "runtime/clock.hpp"
#include "server/ingress.hpp"

namespace troupe::server {

void ingress::listen(net::owned_fd listen_socket) {
  add_listener(std::move(listen_socket));
  if (!shared_.connection_limits.unix_sockets) return;
  if (auto unix_socket = net::listen_unix(shared_.address))
    add_listener(std::move(*unix_socket));
  else
    shared_.log->info("cannot listen on a Unix socket, so peers on this machine will use TCP: {}",
                      unix_socket.error().message);
}

void ingress::add_listener(net::owned_fd listen_socket) {
  listeners_.push_back(std::make_unique<net::listener>(
      loop_, std::move(listen_socket),
      [this](net::owned_fd fd, endpoint address) { accept(std::move(fd), address); },
      [this] {
        ++counters_.rejected;
        log_error_("rejected a connection: this process has run out of file descriptors; raise ulimit -n");
      }));
}

void ingress::accept(net::owned_fd fd, endpoint address) {
  ++counters_.accepted;
  const auto assigned = accepting_ ? registry_.add(address) : std::nullopt;
  if (!assigned || assigned->is_over_limit) ++counters_.rejected;
  if (!assigned) return;
  if (assigned->is_over_limit)
    log_error_("rejected a connection from " + to_string(address) + ": " + connection_limit_error().message);
  run_on_loop_of(assigned->id,
                 [socket = std::make_shared<net::owned_fd>(std::move(fd)), address,
                  assigned](ingress& target) { target.adopt(std::move(*socket), address, *assigned); });
  if (assigned->evicted) run_on_connection(*assigned->evicted, &ingress::evict_handshake);
}

void ingress::adopt(net::owned_fd fd, const endpoint& address,
                    const connection_registry::assignment& assigned) {
  if (!accepting_) return registry_.remove(assigned.id, {}, address);
  auto& peer = connections_[assigned.id];
  peer.connection = shared_.connector_for(loop_).adopt(std::move(fd), address, *this);
  peer.connection->tag = assigned.id;
  peer.session.connection = peer.connection.get();
  peer.address = address;
  peer.accepted = peer.last_activity = runtime::now();
  peer.is_over_limit = assigned.is_over_limit;
  peer.connection->start();
}

void ingress::evict_handshake(inbound_connection& peer) {
  if (peer.session.caller != nullptr) return;  // The handshake has completed in the meantime.
  log_error_("closed the connection from " + to_string(peer.address) +
             ": too many handshakes are pending (server.max_pending_handshakes), so this one was dropped to "
             "make room");
  peer.connection->close("too many handshakes are pending");
}

void ingress::run_on_loop_of(connection_id id, std::function<void(ingress&)> action) {
  const auto target = registry_.loop_of(id);
  if (target == loop_.index() && loop_.is_current()) return action(*this);
  callbacks_.post_to_loop(target, std::move(action));
}

void ingress::run_on_connection(connection_id id, std::function<void(ingress&, inbound_connection&)> action) {
  run_on_loop_of(id, [id, action = std::move(action)](ingress& target) {
    if (const auto found = target.connections_.find(id); found != target.connections_.end())
      action(target, found->second);
  });
}

}  // namespace troupe::server
