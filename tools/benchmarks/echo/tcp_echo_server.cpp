// Plain TCP server of the echo benchmark. It serves one connection with blocking I/O.
#include <algorithm>
#include <cstdio>

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "tcp_echo.hpp"

int main() {
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const generic_address = reinterpret_cast<sockaddr*>(&address);
  if (bind(listener, generic_address, size) != 0 || listen(listener, 1) != 0 ||
      getsockname(listener, generic_address, &size) != 0)
    return std::perror("tcp_echo_server"), 1;
  std::printf("127.0.0.1:%u\n", ntohs(address.sin_port));
  std::fflush(stdout);
  const int fd = accept(listener, nullptr, nullptr);
  const int enabled = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof enabled);
  bench::tcp_message_sizes sizes;
  if (recv(fd, &sizes, sizeof sizes, MSG_WAITALL) != sizeof sizes) return 1;
  auto buffer = bench::make_tcp_buffer();
  while (true) {
    for (auto remaining = sizes.request_bytes; remaining > 0;) {
      const auto bytes_read = recv(fd, buffer.data(), std::min<std::size_t>(remaining, buffer.size()), 0);
      if (bytes_read <= 0) return 0;
      remaining -= static_cast<std::uint64_t>(bytes_read);
    }
    for (auto remaining = sizes.response_bytes; remaining > 0;) {
      const auto bytes_written =
          send(fd, buffer.data(), std::min<std::size_t>(remaining, buffer.size()), MSG_NOSIGNAL);
      if (bytes_written <= 0) return 0;
      remaining -= static_cast<std::uint64_t>(bytes_written);
    }
  }
}
