#include "gateway/acceptor.hpp"

#include <string>
#include <utility>

#include "net/clock.hpp"
#include "net/tcp_options.hpp"

namespace troupe::gateway {

namespace {

/// Without these probes, a stream that is idle would stay open forever after its client's machine has
/// vanished.
constexpr duration tcp_keepalive_interval = std::chrono::seconds(30);

}  // namespace

acceptor::acceptor(net::event_loop& loop, const options& config, connection_table& table,
                   log_function log_error, std::function<void(connection_id)> close_connection)
    : loop_(loop),
      config_(config),
      table_(table),
      log_error_(std::move(log_error)),
      close_connection_(std::move(close_connection)) {}

void acceptor::add_port(listening_port port, connection_server serve) {
  auto on_accept = [this, routes = port.routes, serve = std::move(serve)](net::owned_fd socket,
                                                                          endpoint peer) {
    admit(routes, std::move(socket), peer, serve);
  };
  listeners_.push_back(std::make_unique<net::listener>(loop_, std::move(port.socket.fd), std::move(on_accept),
                                                       [this] { on_accept_failed(); }));
  listeners_.back()->start();
}

void acceptor::close() {
  for (auto& listener : std::exchange(listeners_, {})) {
    listener->stop();
    loop_.dispose(std::move(listener));
  }
}

void acceptor::admit(route_set routes, net::owned_fd socket, const endpoint& peer,
                     const connection_server& serve) {
  // Setting an option fails only if the client has already reset the connection.
  if (!net::set_no_delay(socket.get()) || !net::set_write_timeout(socket.get(), config_.write_timeout) ||
      !net::set_tcp_keepalive(socket.get(), tcp_keepalive_interval))
    return;
  const auto [accepted, evicted] = table_.add({client_address_of(peer), routes}, net::now());
  if (evicted || !accepted)
    log_error_("reached the limit of " + std::to_string(table_.capacity()) +
               " connections (gateway.max_connections, or a share of ulimit -n): " +
               (accepted ? "evicted a connection to admit " : "rejected ") + to_string(peer));
  if (evicted) close_connection_(*evicted);
  if (accepted) serve(routes, {*accepted, std::move(socket), peer});
}

void acceptor::on_accept_failed() {
  log_error_(
      "cannot accept connections: too many open files, or too little memory; raise the limit on file "
      "descriptors (ulimit -n)");
  for (const auto id : table_.unused_connections(net::now())) {
    table_.remove(id);
    close_connection_(id);
  }
}

}  // namespace troupe::gateway
