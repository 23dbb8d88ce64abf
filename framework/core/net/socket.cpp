#include "net/socket.hpp"

#include <cerrno>
#include <cstring>
#include <memory>
#include <system_error>
#include <utility>

#include <netdb.h>
#include <netinet/in.h>

#include "net/os_interface.hpp"
#include "net/tcp_options.hpp"
#include "net/unix_socket.hpp"

namespace troupe::net {

namespace {

error listen_error(const endpoint& address, int error_number) {
  if (error_number == EADDRINUSE)
    return {code::already_exists, to_string(address) +
                                      " is in use by another program; stop that program or listen on another "
                                      "port (0 picks a free one)"};
  if (error_number == EADDRNOTAVAIL)
    return {code::invalid_argument,
            to_string(address) +
                " is not an address of this machine; listen on a local address, such as 127.0.0.1"};
  return {code::unavailable, "cannot listen on " + to_string(address) + ": " + describe_errno(error_number)};
}

result<owned_fd> bind_socket(int type, const endpoint& bind_address) {
  const auto address = to_socket_address(bind_address);
  auto fd = open_socket(address.storage.ss_family, type);
  if (fd.get() < 0) return listen_error(bind_address, errno);
  if (type == SOCK_STREAM) set_socket_option(fd.get(), SOL_SOCKET, SO_REUSEADDR, 1);
  if (::bind(fd.get(), address.get(), address.size) != 0) return listen_error(bind_address, errno);
  return fd;
}

// The free TCP port that the kernel picks may be in use for UDP. In that case, another port is tried.
constexpr int max_free_port_attempts = 16;

}  // namespace

socket_address to_socket_address(const endpoint& location) {
  socket_address address;
  if (location.is_v4()) {
    sockaddr_in v4{.sin_family = AF_INET, .sin_port = htons(location.port)};
    std::memcpy(&v4.sin_addr, location.address.data() + 12, 4);
    std::memcpy(&address.storage, &v4, sizeof v4);
    address.size = sizeof v4;
  } else {
    sockaddr_in6 v6{.sin6_family = AF_INET6, .sin6_port = htons(location.port)};
    std::memcpy(&v6.sin6_addr, location.address.data(), 16);
    std::memcpy(&address.storage, &v6, sizeof v6);
    address.size = sizeof v6;
  }
  return address;
}

endpoint to_endpoint(const sockaddr_storage& storage) {
  endpoint address;
  if (storage.ss_family == AF_INET) {
    sockaddr_in v4{};
    std::memcpy(&v4, &storage, sizeof v4);
    address.address = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
    std::memcpy(address.address.data() + 12, &v4.sin_addr, 4);
    address.port = ntohs(v4.sin_port);
  } else if (storage.ss_family == AF_INET6) {
    sockaddr_in6 v6{};
    std::memcpy(&v6, &storage, sizeof v6);
    std::memcpy(address.address.data(), &v6.sin6_addr, 16);
    address.port = ntohs(v6.sin6_port);
  } else if (storage.ss_family == AF_UNIX) {
    return endpoint_from_unix_name(storage);
  }
  return address;
}

owned_fd& owned_fd::operator=(owned_fd&& other) noexcept {
  std::swap(fd_, other.fd_);
  return *this;
}

owned_fd::~owned_fd() {
  if (fd_ >= 0) os_interface::current().close(fd_);
}

int owned_fd::release() { return std::exchange(fd_, -1); }

owned_fd open_socket(int family, int type) {
  return owned_fd(::socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

result<endpoint> local_endpoint(int fd) {
  socket_address address{.size = sizeof(sockaddr_storage)};
  if (::getsockname(fd, address.get(), &address.size) != 0)
    return error{code::internal, describe_errno(errno)};
  return to_endpoint(address.storage);
}

result<listening_socket> listen_tcp(const endpoint& address) {
  auto fd = bind_socket(SOCK_STREAM, address);
  if (!fd) return fd.error();
  // Linux records arrival times only while some socket asks for them. Ask now, so that a request also has
  // one if it arrives before its connection is accepted.
  (void)set_socket_option(fd->get(), SOL_SOCKET, SO_TIMESTAMPNS, 1);
  if (::listen(fd->get(), SOMAXCONN) != 0) return listen_error(address, errno);
  const auto bound = local_endpoint(fd->get());
  if (!bound) return bound.error();
  return listening_socket{std::move(*fd), *bound};
}

result<listening_sockets> listen_on(const endpoint& address) {
  for (int attempt = 1;; ++attempt) {
    auto tcp = listen_tcp(address);
    if (!tcp) return tcp.error();
    auto udp = bind_socket(SOCK_DGRAM, tcp->bound);
    if (udp) return listening_sockets{std::move(tcp->fd), std::move(*udp), tcp->bound};
    if (address.port != 0 || attempt == max_free_port_attempts) return udp.error();
  }
}

result<owned_fd> begin_connect(const endpoint& destination) {
  const auto address = to_socket_address(destination);
  auto fd = open_socket(address.storage.ss_family, SOCK_STREAM);
  if (fd.get() < 0)
    return error{code::unavailable,
                 "cannot create a socket for " + to_string(destination) + ": " + describe_errno(errno)};
  if (::connect(fd.get(), address.get(), address.size) != 0 && errno != EINPROGRESS)
    return error{code::unavailable, to_string(destination) + ": " + describe_errno(errno)};
  return fd;
}

int take_socket_error(int fd) {
  int error_number = 0;
  socklen_t size = sizeof error_number;
  if (::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error_number, &size) != 0) return errno;
  return error_number;
}

result<std::vector<endpoint>> resolve(std::string_view host_and_port) {
  const auto parts = split_host_port(host_and_port);
  if (!parts) return parts.error();
  const addrinfo hints{.ai_socktype = SOCK_STREAM};
  addrinfo* list = nullptr;
  const int failure = ::getaddrinfo(parts->host.c_str(), nullptr, &hints, &list);
  if (failure != 0)
    return error{code::not_found, "cannot resolve host '" + parts->host + "': " + ::gai_strerror(failure)};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> list_owner(list, ::freeaddrinfo);
  std::vector<endpoint> addresses;
  for (const auto* entry = list; entry != nullptr; entry = entry->ai_next) {
    sockaddr_storage storage{};
    std::memcpy(&storage, entry->ai_addr, entry->ai_addrlen);
    addresses.push_back({to_endpoint(storage).address, parts->port});
  }
  return addresses;
}

std::string describe_errno(int error_number) { return std::system_category().message(error_number); }

}  // namespace troupe::net
