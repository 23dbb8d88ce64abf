// A raw HTTP client for tests. It sends arbitrary bytes, including requests that a real client would never
// send.
#pragma once

#include <chrono>
#include <cstdlib>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <troupe/endpoint.hpp>

#include "net/socket.hpp"
#include "net/tcp_options.hpp"

namespace raw_http {

inline bool refuses_connections(const troupe::endpoint& server) {
  const troupe::net::owned_fd socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const auto address = troupe::net::to_socket_address(server);
  return ::connect(socket.get(), address.get(), address.size) != 0;
}

class connection {
 public:
  /// Connects to `server` from the loopback IP address `source`, or from one that the kernel chooses if
  /// `source` is empty.
  explicit connection(const troupe::endpoint& server, const std::string& source = "")
      : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    if (!source.empty()) {
      const auto local_address =
          troupe::net::to_socket_address(troupe::parse_endpoint(source + ":0").value());
      REQUIRE(::bind(fd_.get(), local_address.get(), local_address.size) == 0);
    }
    const auto address = troupe::net::to_socket_address(server);
    REQUIRE(::connect(fd_.get(), address.get(), address.size) == 0);
    troupe::net::set_no_delay(fd_.get());
    const timeval read_timeout{.tv_sec = 20, .tv_usec = 0};
    ::setsockopt(fd_.get(), SOL_SOCKET, SO_RCVTIMEO, &read_timeout, sizeof read_timeout);
  }

  void send(std::string_view bytes) {
    while (!bytes.empty()) {
      const auto sent = ::send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent <= 0) return;  // The peer has closed the connection.
      bytes.remove_prefix(static_cast<std::size_t>(sent));
    }
  }
  /// Sends filler until the server has accepted none for half a second, and then resets the connection.
  void fill_and_reset() {
    const timeval write_timeout{.tv_sec = 0, .tv_usec = 500'000};
    ::setsockopt(fd_.get(), SOL_SOCKET, SO_SNDTIMEO, &write_timeout, sizeof write_timeout);
    const std::string filler(64u << 10, 'x');
    while (::send(fd_.get(), filler.data(), filler.size(), MSG_NOSIGNAL) > 0) continue;
    troupe::net::set_reset_on_close(fd_.get());
    fd_ = troupe::net::owned_fd();
  }
  void close_write() { ::shutdown(fd_.get(), SHUT_WR); }
  /// Shuts down both directions, which also wakes threads that are blocked on this connection.
  void abort() { ::shutdown(fd_.get(), SHUT_RDWR); }
  /// Reads until `text` has arrived, the peer closes the connection, or a read times out. Returns all bytes
  /// received since the connection was opened.
  std::string read_until(std::string_view text) {
    while (received_.find(text) == std::string::npos && read_some()) continue;
    return received_;
  }
  std::string read_all() {
    while (read_some()) continue;
    return received_;
  }
  /// Reads once, and removes and returns what has been received. The result is empty at the end.
  std::string take_some() {
    read_some();
    return std::exchange(received_, {});
  }

 private:
  bool read_some() {
    char buffer[4096];
    const auto count = ::recv(fd_.get(), buffer, sizeof buffer, 0);
    if (count > 0) received_.append(buffer, static_cast<std::size_t>(count));
    return count > 0;
  }

  troupe::net::owned_fd fd_;
  std::string received_;
};

struct response {
  int status = 0;  // 0 if no response arrived
  std::string head, body;
};

inline response parse_response(const std::string& bytes) {
  const auto head_end = bytes.find("\r\n\r\n");
  if (!bytes.starts_with("HTTP/1.1 ") || head_end == std::string::npos) return {};
  return {std::atoi(bytes.c_str() + 9), bytes.substr(0, head_end), bytes.substr(head_end + 4)};
}

/// Sends one or more requests on a new connection, and returns the first response. Everything that follows it
/// is in `body`. The last request gets the header "Connection: close".
inline response send_raw(const troupe::endpoint& server, std::string bytes) {
  constexpr std::string_view version = " HTTP/1.1\r\n";
  if (const auto position = bytes.rfind(version); position != std::string::npos)
    bytes.insert(position + version.size(), "Connection: close\r\n");
  connection client(server);
  client.send(bytes);
  return parse_response(client.read_all());
}

/// Sends `bytes` on a new connection, half-closes it, and returns the response, if any.
inline response send_and_close(const troupe::endpoint& server, std::string_view bytes) {
  connection client(server);
  client.send(bytes);
  client.close_write();
  return parse_response(client.read_all());
}

/// Sends a well-formed GET request. Each of `headers` is a complete header line without the trailing CRLF.
inline response get(const troupe::endpoint& server, const std::string& path,
                    std::initializer_list<std::string> headers = {}) {
  std::string bytes = "GET " + path + " HTTP/1.1\r\nHost: localhost\r\n";
  for (const auto& header : headers) bytes += header + "\r\n";
  return send_raw(server, bytes + "\r\n");
}
inline response post(const troupe::endpoint& server, const std::string& path, const std::string& json,
                     std::initializer_list<std::string> headers = {}) {
  std::string bytes = "POST " + path +
                      " HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: " +
                      std::to_string(json.size()) + "\r\n";
  for (const auto& header : headers) bytes += header + "\r\n";
  return send_raw(server, bytes + "\r\n" + json);
}

}  // namespace raw_http
