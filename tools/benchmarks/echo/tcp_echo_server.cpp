// What TCP alone carries, answering: one connection, which blocks.
#include <algorithm>
#include <cstdio>

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "tcp_echo.hpp"

int main() {
  const int listening = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const any = reinterpret_cast<sockaddr*>(&address);
  if (bind(listening, any, size) != 0 || listen(listening, 1) != 0 || getsockname(listening, any, &size) != 0)
    return std::perror("tcp_echo_server"), 1;
  std::printf("127.0.0.1:%u\n", ntohs(address.sin_port));
  std::fflush(stdout);
  const int fd = accept(listening, nullptr, nullptr);
  const int yes = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  bench::tcp_plan plan;
  if (recv(fd, &plan, sizeof plan, MSG_WAITALL) != sizeof plan) return 1;
  auto buffer = bench::tcp_buffer();
  while (true) {
    for (auto left = plan.sent; left > 0;) {
      const auto got = recv(fd, buffer.data(), std::min<std::size_t>(left, buffer.size()), 0);
      if (got <= 0) return 0;
      left -= static_cast<std::uint64_t>(got);
    }
    for (auto left = plan.answered; left > 0;) {
      const auto put = send(fd, buffer.data(), std::min<std::size_t>(left, buffer.size()), MSG_NOSIGNAL);
      if (put <= 0) return 0;
      left -= static_cast<std::uint64_t>(put);
    }
  }
}
