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

socket_address name_of(const endpoint& where) {
  const std::string text = std::string(name_prefix) + to_string(where);
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  // The zero before it says that it is no path.
  std::copy(text.begin(), text.end(), name.sun_path + 1);
  socket_address made;
  made.size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + text.size());
  std::copy_n(reinterpret_cast<const char*>(&name), made.size, reinterpret_cast<char*>(&made.storage));
  return made;
}

owned_fd open_socket(int family, int type) {
  return owned_fd(::socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

/// The kernel would send to it from itself.
bool is_here(const endpoint& where) {
  if (where.is_loopback()) return true;
  const auto to = to_kernel(where);
  const auto asked = open_socket(to.storage.ss_family, SOCK_DGRAM);
  socket_address from;
  from.size = sizeof from.storage;
  return ::connect(asked.get(), to.get(), to.size) == 0 &&
         ::getsockname(asked.get(), from.get(), &from.size) == 0 &&
         from_kernel(from.storage).address == where.address;
}

/// Anybody on this machine may take a name that is free.
bool is_trusted(int fd) {
  ucred who{};
  socklen_t size = sizeof who;
  return ::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &size) == 0 &&
         (who.uid == 0 || who.uid == ::geteuid());
}

}  // namespace

result<owned_fd> listen_nearby(const endpoint& advertised) {
  auto fd = open_socket(AF_UNIX, SOCK_STREAM);
  const auto name = name_of(advertised);
  if (::bind(fd.get(), name.get(), name.size) != 0 || ::listen(fd.get(), SOMAXCONN) != 0)
    return error{code::unavailable, describe_errno(errno)};
  return fd;
}

std::optional<owned_fd> connect_nearby(const endpoint& to) {
  if (!is_here(to)) return std::nullopt;
  auto fd = open_socket(AF_UNIX, SOCK_STREAM);
  const auto name = name_of(to);
  if (::connect(fd.get(), name.get(), name.size) != 0 || !is_trusted(fd.get())) return std::nullopt;
  return fd;
}

endpoint advertised_by(const sockaddr_storage& name) {
  const endpoint nameless{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 127, 0, 0, 1}, 0};
  sockaddr_un own{};
  std::copy_n(reinterpret_cast<const char*>(&name), sizeof own, reinterpret_cast<char*>(&own));
  const std::string_view text(own.sun_path + 1, ::strnlen(own.sun_path + 1, sizeof own.sun_path - 1));
  if (own.sun_path[0] != 0 || !text.starts_with(name_prefix)) return nameless;
  const auto said = parse_endpoint(text.substr(name_prefix.size()));
  return said ? *said : nameless;
}

bool is_nearby(int fd) {
  int family = 0;
  socklen_t size = sizeof family;
  return ::getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &size) == 0 && family == AF_UNIX;
}

}  // namespace troupe::net
