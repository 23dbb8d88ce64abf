// What TCP alone carries, asking: one connection, on which as many requests as are in flight follow each
// other.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <string>

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include "measurement.hpp"
#include "tcp_echo.hpp"

namespace {

int connect_to(const std::string& where) {
  const auto colon = where.find(':');
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(std::atoi(where.c_str() + colon + 1)));
  inet_pton(AF_INET, where.substr(0, colon).c_str(), &address.sin_addr);
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  if (connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    std::perror("tcp_echo_client"), std::exit(1);
  const int yes = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  return fd;
}

}  // namespace

int main(int argc, char** argv) {
  auto plan = bench::read_plan(argc, argv);
  if (plan.way == "stream") plan.window *= 16;  // as if nothing had to be asked for
  const int fd = connect_to(plan.address);
  const bench::tcp_plan said{plan.sent(), plan.answered()};
  if (send(fd, &said, sizeof said, MSG_NOSIGNAL) != sizeof said) return std::perror("tcp_echo_client"), 1;
  fcntl(fd, F_SETFL, O_NONBLOCK);

  bench::measurement measured(plan);
  std::deque<bench::instant> in_flight;
  for (unsigned i = 0; i < plan.window; ++i) in_flight.push_back(measured.first());
  auto buffer = bench::tcp_buffer();
  auto to_send = plan.window * plan.sent();
  std::size_t read_of_one = 0;
  while (!measured.over()) {
    pollfd watched{fd, static_cast<short>(to_send > 0 ? POLLIN | POLLOUT : POLLIN), 0};
    poll(&watched, 1, -1);
    if (to_send > 0) {
      const auto put = send(fd, buffer.data(), std::min(to_send, buffer.size()), MSG_NOSIGNAL);
      if (put > 0) to_send -= static_cast<std::size_t>(put);
    }
    const auto got = recv(fd, buffer.data(), buffer.size(), 0);
    if (got == 0) return std::fputs("tcp_echo_client: the server has gone\n", stderr), 1;
    if (got > 0) read_of_one += static_cast<std::size_t>(got);
    for (; read_of_one >= plan.answered(); read_of_one -= plan.answered()) {
      const auto next = measured.next(in_flight.front());
      in_flight.pop_front();
      if (!next) continue;
      in_flight.push_back(*next);
      to_send += plan.sent();
    }
  }
  return measured.report();
}
