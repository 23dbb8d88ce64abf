#include "free_ports.hpp"

#include <fstream>
#include <random>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

namespace troupe::local {

namespace {

constexpr std::uint32_t min_port = 10'000;  // Lower ports are commonly used by well-known services.

/// Returns the end (exclusive) of the port range to search. This is the start of the kernel's ephemeral
/// range, or 65536 if that would leave no more than 2,000 ports.
std::uint32_t port_range_end() {
  std::ifstream file("/proc/sys/net/ipv4/ip_local_port_range");
  std::uint32_t begin = 0;
  if (!(file >> begin)) begin = 32'768;
  return begin > min_port + 2'000 ? begin : 65'536;
}

bool is_free(int type, std::uint16_t port) {
  const auto fd = ::socket(AF_INET, type | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  // Set SO_REUSEADDR as a node does, so that connections in TIME_WAIT do not make the port look busy.
  const int enabled = 1;
  if (type == SOCK_STREAM) ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof enabled);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const bool bound = ::bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 &&
                     (type != SOCK_STREAM || ::listen(fd, 1) == 0);
  ::close(fd);
  return bound;
}

}  // namespace

result<std::vector<std::uint16_t>> find_free_ports(std::size_t count) {
  const auto end = port_range_end();
  const auto range = end - min_port;
  std::random_device entropy;
  const auto first = entropy() % range;
  std::vector<std::uint16_t> ports;
  for (std::uint32_t step = 0; step < range && ports.size() < count; ++step) {
    const auto port = static_cast<std::uint16_t>(min_port + (first + step) % range);
    if (is_free(SOCK_STREAM, port) && is_free(SOCK_DGRAM, port)) ports.push_back(port);
  }
  if (ports.size() < count)
    return error{code::resource_exhausted, "not enough free ports on 127.0.0.1: only " +
                                               std::to_string(ports.size()) + " of " + std::to_string(count) +
                                               " required ports in the range " + std::to_string(min_port) +
                                               " to " + std::to_string(end - 1) + " are free"};
  return ports;
}

}  // namespace troupe::local
