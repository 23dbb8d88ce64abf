// Socket helpers for the echo programs that use no RPC framework. They exit the process on any error.
#pragma once

#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <string>

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace bench {

inline void check_system_call(bool succeeded, const char* name) {
  if (succeeded) return;
  std::perror(name);
  std::_Exit(1);
}

inline void disable_nagle(int fd) {
  const int enabled = 1;
  check_system_call(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof enabled) == 0, "setsockopt");
}

/// Returns a blocking socket that is connected to an IPv4 address such as "127.0.0.1:7000".
inline int connect_to(const std::string& host_port) {
  const auto colon = host_port.find(':');
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(std::stoi(host_port.substr(colon + 1))));
  inet_pton(AF_INET, host_port.substr(0, colon).c_str(), &address.sin_addr);
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  check_system_call(fd >= 0, "socket");
  check_system_call(connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0, "connect");
  disable_nagle(fd);
  return fd;
}

/// Blocks until all of `bytes` have been written.
inline void send_all(int fd, std::span<const std::byte> bytes) {
  check_system_call(send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL) == std::ssize(bytes), "send");
}

/// Blocks until some bytes have been read into `buffer`, and returns their number.
inline std::size_t receive_some(int fd, std::span<std::byte> buffer) {
  const auto size = recv(fd, buffer.data(), buffer.size(), 0);
  if (size == 0) errno = ECONNRESET;
  check_system_call(size > 0, "recv");
  return static_cast<std::size_t>(size);
}

/// An epoll instance that associates each socket with a `Connection`.
template <class Connection>
class poller {
 public:
  poller() = default;
  poller(const poller&) = delete;
  poller& operator=(const poller&) = delete;
  ~poller() { close(epoll_fd_); }

  void watch(int fd, std::uint32_t events, Connection* connection) {
    epoll_event event{events, {connection}};
    check_system_call(epoll_ctl(epoll_fd_, EPOLL_CTL_ADD, fd, &event) == 0, "epoll_ctl");
  }

  /// Waits for events, and calls `on_ready` with the connection of each ready socket.
  template <class Callback>
  void poll(Callback on_ready) {
    const int count = epoll_wait(epoll_fd_, events_.data(), static_cast<int>(events_.size()), -1);
    for (int i = 0; i < count; ++i)
      on_ready(static_cast<Connection*>(events_[static_cast<std::size_t>(i)].data.ptr));
  }

 private:
  int epoll_fd_ = epoll_create1(0);
  std::array<epoll_event, 256> events_{};
};

}  // namespace bench
