// Functions that configure, inspect or shut down a socket. If one returns false, it has set `errno`.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <troupe/time.hpp>

namespace troupe::net {

bool set_socket_option(int socket, int level, int name, const auto& value) {
  return ::setsockopt(socket, level, name, &value, sizeof value) == 0;
}

/// Disables Nagle's algorithm.
inline bool set_no_delay(int socket) { return set_socket_option(socket, IPPROTO_TCP, TCP_NODELAY, 1); }

/// Makes the kernel abort the connection if the peer accepts none of the pending output for `timeout`, which
/// must be between 1 ms and 24 days. See TCP_USER_TIMEOUT in tcp(7).
inline bool set_write_timeout(int socket, duration timeout) {
  const auto millis = static_cast<int>(to_micros(timeout) / 1000);
  return set_socket_option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, millis);
}

/// Makes the kernel probe the peer after the connection has been silent for `interval`, which must be between
/// 1 s and 9 hours, and again at that interval. See TCP_KEEPIDLE in tcp(7).
inline bool set_tcp_keepalive(int socket, duration interval) {
  const auto seconds = static_cast<int>(interval / std::chrono::seconds(1));
  return set_socket_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1) &&
         set_socket_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, seconds) &&
         set_socket_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, seconds);
}

/// All fields are 0 on failure.
inline tcp_info tcp_info_of(int socket) {
  tcp_info info{};
  socklen_t size = sizeof info;
  (void)::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size);
  return info;
}

/// Returns the time since the peer has connected or has last sent data, or 0 on failure.
inline duration time_since_last_input(int socket) { return tcp_info_of(socket).tcpi_last_data_recv * 1ms; }

/// Makes closing the socket discard its unsent output and reset the connection.
inline bool set_reset_on_close(int socket) {
  return set_socket_option(socket, SOL_SOCKET, SO_LINGER, linger{.l_onoff = 1, .l_linger = 0});
}

/// Sends the end of the stream after the pending output. The socket can still receive.
inline bool shut_down_output(int socket) { return ::shutdown(socket, SHUT_WR) == 0; }

}  // namespace troupe::net
