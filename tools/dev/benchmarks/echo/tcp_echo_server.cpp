// Raw TCP server of the echo benchmark. It runs on one thread, and answers all requests that one read
// returned with one write.
#include <cstdio>
#include <deque>

#include "sockets.hpp"
#include "tcp_echo.hpp"

namespace {

/// Listens on a free loopback port, and prints the address.
int listen_on_loopback() {
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const generic_address = reinterpret_cast<sockaddr*>(&address);
  bench::check_system_call(bind(listener, generic_address, size) == 0, "bind");
  bench::check_system_call(listen(listener, SOMAXCONN) == 0, "listen");
  bench::check_system_call(getsockname(listener, generic_address, &size) == 0, "getsockname");
  std::printf("127.0.0.1:%u\n", ntohs(address.sin_port));
  std::fflush(stdout);
  return listener;
}

bench::tcp_pipeline accept_client(int listener) {
  const int fd = accept(listener, nullptr, nullptr);
  bench::check_system_call(fd >= 0, "accept");
  bench::disable_nagle(fd);
  bench::tcp_message_sizes sizes;
  bench::check_system_call(recv(fd, &sizes, sizeof sizes, MSG_WAITALL) == sizeof sizes, "recv");
  return {fd, sizes.request_bytes, sizes.response_bytes};
}

}  // namespace

int main() {
  const int listener = listen_on_loopback();
  auto buffer = bench::make_tcp_buffer();
  std::deque<bench::tcp_pipeline> clients;
  bench::poller<bench::tcp_pipeline> poller;
  poller.watch(listener, EPOLLIN, nullptr);
  while (true)
    poller.poll([&](bench::tcp_pipeline* client) {
      if (client != nullptr) return client->transfer(buffer, [client] { client->queue_message(); });
      auto& accepted = clients.emplace_back(accept_client(listener));
      poller.watch(accepted.fd(), bench::tcp_pipeline::events, &accepted);
    });
}
