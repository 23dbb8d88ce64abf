#include "http/port/acceptor.hpp"

#include <string>
#include <utility>

#include <sys/socket.h>

#include "admission/overload_state.hpp"
#include "net/clock.hpp"
#include "net/tcp_options.hpp"

namespace troupe::http {

namespace {

/// Without these probes, a stream that is idle would stay open forever after its client's machine has
/// vanished.
constexpr duration tcp_keepalive_interval = std::chrono::seconds(30);
/// Under overload, a connection that has waited this long in the backlog is closed unread.
constexpr duration max_backlog_wait = 250ms;
constexpr std::size_t max_handshakes_per_batch = 8;

}  // namespace

acceptor::acceptor(net::event_loop& loop, port_state& port, net::owned_fd socket,
                   std::function<void(accepted_connection)> serve,
                   std::function<void(connection_id)> close_connection)
    : loop_(loop),
      port_(port),
      log_error_(port.make_log()),
      serve_(std::move(serve)),
      close_connection_(std::move(close_connection)),
      listener_(std::make_unique<net::listener>(
          loop, std::move(socket),
          [this](net::owned_fd accepted, endpoint peer) { admit(std::move(accepted), peer); },
          [this] { on_accept_failed(); })) {
  listener_->start();
}

void acceptor::drain() {
  if (!listener_) return;
  listener_->handle_event(net::readiness::readable);
  (void)::shutdown(listener_->fd(), SHUT_RD);  // The loop closes the socket only after its current batch.
  close();
}

void acceptor::close() {
  if (!listener_) return;
  listener_->stop();
  loop_.dispose(std::move(listener_));
}

void acceptor::admit(net::owned_fd socket, const endpoint& peer) {
  port_.metrics.count_accepted();
  if (const auto until = port_.throttled_until.exchange({});
      net::now() < until + admission::overload_hold_time)
    listener_->throttle(until);
  if (listener_->is_throttled() && net::time_since_last_input(socket.get()) > max_backlog_wait)
    return port_.metrics.count_closed(end_reason::overloaded);
  // Connections should wait for their handshakes in the backlog, where shedding is cheap.
  if (port_.certificate &&
      (port_.do_handshakes_wait.exchange(false) || ++handshakes_ % max_handshakes_per_batch == 0))
    listener_->end_batch();
  // Setting an option fails only if the client has already reset the connection.
  if (!net::set_no_delay(socket.get()) || !net::set_write_timeout(socket.get(), port_.config.write_timeout) ||
      !net::set_tcp_keepalive(socket.get(), tcp_keepalive_interval))
    return port_.metrics.count_closed(end_reason::client_left);
  const auto [accepted, evicted] = port_.connections.add(client_address_of(peer), net::now());
  if (evicted || !accepted)
    log_error_("reached the limit of " + std::to_string(port_.connections.capacity()) +
               " connections (gateway.max_connections, or a share of ulimit -n): " +
               (accepted ? "evicted a connection to admit " : "rejected ") + to_string(peer));
  if (evicted) close_connection_(*evicted);
  if (!accepted) return port_.metrics.count_closed(end_reason::connection_limit);
  serve_({*accepted, std::move(socket), peer});
}

void acceptor::on_accept_failed() {
  port_.metrics.count_accepted();
  port_.metrics.count_closed(end_reason::connection_limit);
  log_error_(
      "cannot accept connections: too many open files, or too little memory; raise the limit on file "
      "descriptors (ulimit -n)");
  for (const auto id : port_.connections.unused_connections(net::now())) {
    port_.connections.remove(id);
    close_connection_(id);
  }
}

}  // namespace troupe::http
