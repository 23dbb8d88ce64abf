// Plain TCP client of the echo benchmark. It pipelines `concurrency` requests on one connection.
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

int connect_to(const std::string& host_port) {
  const auto colon = host_port.find(':');
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(std::atoi(host_port.c_str() + colon + 1)));
  inet_pton(AF_INET, host_port.substr(0, colon).c_str(), &address.sin_addr);
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  if (connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    std::perror("tcp_echo_client"), std::exit(1);
  const int enabled = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof enabled);
  return fd;
}

}  // namespace

int main(int argc, char** argv) {
  auto options = bench::parse_client_options(argc, argv);
  if (options.mode == "stream") options.concurrency *= 16;  // Deep pipelining approximates a stream.
  const int fd = connect_to(options.address);
  const bench::tcp_message_sizes sizes{options.request_bytes(), options.response_bytes()};
  if (send(fd, &sizes, sizeof sizes, MSG_NOSIGNAL) != sizeof sizes) return std::perror("tcp_echo_client"), 1;
  fcntl(fd, F_SETFL, O_NONBLOCK);

  bench::measurement recorder(options);
  std::deque<bench::instant> in_flight;
  for (unsigned i = 0; i < options.concurrency; ++i) in_flight.push_back(recorder.start_first_call());
  auto buffer = bench::make_tcp_buffer();
  auto unsent_bytes = options.concurrency * options.request_bytes();
  std::size_t received_bytes = 0;
  while (!recorder.is_finished()) {
    pollfd poll_fd{fd, static_cast<short>(unsent_bytes > 0 ? POLLIN | POLLOUT : POLLIN), 0};
    poll(&poll_fd, 1, -1);
    if (unsent_bytes > 0) {
      const auto bytes_written = send(fd, buffer.data(), std::min(unsent_bytes, buffer.size()), MSG_NOSIGNAL);
      if (bytes_written > 0) unsent_bytes -= static_cast<std::size_t>(bytes_written);
    }
    const auto bytes_read = recv(fd, buffer.data(), buffer.size(), 0);
    if (bytes_read == 0) return std::fputs("tcp_echo_client: the server closed the connection\n", stderr), 1;
    if (bytes_read > 0) received_bytes += static_cast<std::size_t>(bytes_read);
    for (; received_bytes >= options.response_bytes(); received_bytes -= options.response_bytes()) {
      const auto next_start = recorder.complete_call(in_flight.front());
      in_flight.pop_front();
      if (!next_start) continue;
      in_flight.push_back(*next_start);
      unsent_bytes += options.request_bytes();
    }
  }
  return recorder.report();
}
