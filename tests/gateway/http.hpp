// HTTP as bytes: what a test sends, and what comes back, whatever a well-behaved client would do.
#pragma once

#include <chrono>
#include <cstdlib>
#include <initializer_list>
#include <string>
#include <string_view>

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <troupe/base/endpoint.hpp>

#include "net/socket.hpp"

namespace http {

class connection {
 public:
  /// `source` is a loopback address to connect from. Empty: the kernel chooses.
  explicit connection(const troupe::endpoint& to, const std::string& source = "")
      : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    if (!source.empty()) {
      const auto own = troupe::net::to_kernel(troupe::parse_endpoint(source + ":0").value());
      REQUIRE(::bind(fd_.get(), own.get(), own.size) == 0);
    }
    const auto address = troupe::net::to_kernel(to);
    REQUIRE(::connect(fd_.get(), address.get(), address.size) == 0);
    const timeval patience{.tv_sec = 20, .tv_usec = 0};
    ::setsockopt(fd_.get(), SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  }

  void send(std::string_view bytes) {
    while (!bytes.empty()) {
      const auto sent = ::send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent <= 0) return;  // it has been closed
      bytes.remove_prefix(static_cast<std::size_t>(sent));
    }
  }
  void end() { ::shutdown(fd_.get(), SHUT_WR); }
  /// Also wakes threads that are blocked on this connection.
  void abort() { ::shutdown(fd_.get(), SHUT_RDWR); }
  /// What comes until `text` is in it, or nothing comes any more.
  std::string read_until(std::string_view text) {
    while (seen_.find(text) == std::string::npos && read()) continue;
    return seen_;
  }
  std::string read_all() {
    while (read()) continue;
    return seen_;
  }

 private:
  bool read() {
    char some[4096];
    const auto got = ::recv(fd_.get(), some, sizeof some, 0);
    if (got > 0) seen_.append(some, static_cast<std::size_t>(got));
    return got > 0;
  }

  troupe::net::owned_fd fd_;
  std::string seen_;
};

struct answer {
  int status = 0;  // 0: none came
  std::string head, body;
};

inline answer parsed(const std::string& all) {
  const auto end = all.find("\r\n\r\n");
  if (!all.starts_with("HTTP/1.1 ") || end == std::string::npos) return {};
  return {std::atoi(all.c_str() + 9), all.substr(0, end), all.substr(end + 4)};
}

inline answer say(const troupe::endpoint& to, std::string_view bytes) {
  connection with(to);
  with.send(bytes);
  with.end();
  return parsed(with.read_all());
}

/// Of a request that is all right; `headers` are whole lines without their ends.
inline answer get(const troupe::endpoint& to, const std::string& path,
                  std::initializer_list<std::string> headers = {}) {
  std::string bytes = "GET " + path + " HTTP/1.1\r\nHost: localhost\r\n";
  for (const auto& each : headers) bytes += each + "\r\n";
  return say(to, bytes + "\r\n");
}
inline answer post(const troupe::endpoint& to, const std::string& path, const std::string& json,
                   std::initializer_list<std::string> headers = {}) {
  std::string bytes = "POST " + path +
                      " HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: " +
                      std::to_string(json.size()) + "\r\n";
  for (const auto& each : headers) bytes += each + "\r\n";
  return say(to, bytes + "\r\n" + json);
}

}  // namespace http
