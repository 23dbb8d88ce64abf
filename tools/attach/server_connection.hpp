// One connection to the gRPC server. It moves bytes between a socket, TLS and an HTTP/2 session. The
// requests of one iteration of the event loop leave in one write.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>

#include "http/codec/http2_client_session.hpp"
#include "http/tls_client.hpp"
#include "net/tcp_transport_socket.hpp"
#include "net/watched_fd.hpp"

namespace troupe::attach {

/// Must be used on its event loop, and destroyed with `event_loop::dispose` after it has closed.
class server_connection final : public net::watched_fd {
 public:
  /// `socket` is connecting. `on_changed` is called when the session becomes usable, stops being so, or
  /// closes.
  server_connection(net::event_loop& loop, net::owned_fd socket, std::optional<http::tls_client_session> tls,
                    std::function<void(server_connection&)> on_changed);

  void close(std::string_view reason);
  void handle_event(net::readiness event) override;

  http::http2_client_session session;
  time_point last_input{};

 private:
  void read();
  void decrypt(std::span<std::byte> buffer);
  void flush_soon();
  void flush();

  net::tcp_transport_socket transport_;
  std::optional<http::tls_client_session> tls_;
  std::function<void(server_connection&)> on_changed_;
  std::string output_;  // what the socket has not accepted yet
  bool is_handshaking_ = tls_.has_value(), is_flush_posted_ = false, was_usable_ = false;
};

}  // namespace troupe::attach
