#include "net/unix_socket.hpp"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <string>
#include <string_view>

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace troupe::net {

namespace {

constexpr std::string_view name_prefix = "troupe/";

socket_address unix_address_for(const endpoint& address) {
  const std::string text = std::string(name_prefix) + to_string(address);
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  // The leading zero byte selects the abstract namespace.
  std::copy(text.begin(), text.end(), name.sun_path + 1);
  socket_address unix_address;
  unix_address.size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + text.size());
  std::memcpy(&unix_address.storage, &name, unix_address.size);
  return unix_address;
}

/// Returns true if `address` belongs to this machine. The test connects a UDP socket to `address` and checks
/// whether the kernel picks the same IP address as the source.
bool is_local_address(const endpoint& address) {
  if (address.is_loopback()) return true;
  const auto destination = to_socket_address(address);
  const auto probe_socket = open_socket(destination.storage.ss_family, SOCK_DGRAM);
  if (::connect(probe_socket.get(), destination.get(), destination.size) != 0) return false;
  const auto source = local_endpoint(probe_socket.get());
  return source && source->address == address.address;
}

/// Returns true if the process listening at the other end of `fd` runs as this user or as root. The check is
/// needed because any local process can bind an unused abstract socket name.
bool is_trusted(int fd) {
  ucred credentials{};
  socklen_t size = sizeof credentials;
  return ::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &credentials, &size) == 0 &&
         (credentials.uid == 0 || credentials.uid == ::geteuid());
}

}  // namespace

result<owned_fd> listen_unix(const endpoint& advertised) {
  auto fd = open_socket(AF_UNIX, SOCK_STREAM);
  const auto name = unix_address_for(advertised);
  if (::bind(fd.get(), name.get(), name.size) != 0 || ::listen(fd.get(), SOMAXCONN) != 0)
    return error{code::unavailable, describe_errno(errno)};
  return fd;
}

std::optional<owned_fd> connect_unix(const endpoint& address) {
  if (!is_local_address(address)) return std::nullopt;
  auto fd = open_socket(AF_UNIX, SOCK_STREAM);
  const auto name = unix_address_for(address);
  if (::connect(fd.get(), name.get(), name.size) != 0 || !is_trusted(fd.get())) return std::nullopt;
  return fd;
}

endpoint endpoint_from_unix_name(const sockaddr_storage& name) {
  const endpoint fallback{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 127, 0, 0, 1}, 0};
  sockaddr_un unix_address{};
  std::memcpy(&unix_address, &name, sizeof unix_address);
  const std::string_view text(unix_address.sun_path + 1,
                              ::strnlen(unix_address.sun_path + 1, sizeof unix_address.sun_path - 1));
  if (unix_address.sun_path[0] != 0 || !text.starts_with(name_prefix)) return fallback;
  const auto parsed = parse_endpoint(text.substr(name_prefix.size()));
  return parsed ? *parsed : fallback;
}

bool is_unix_socket(int fd) {
  int family = 0;
  socklen_t size = sizeof family;
  return ::getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &size) == 0 && family == AF_UNIX;
}

}  // namespace troupe::net
