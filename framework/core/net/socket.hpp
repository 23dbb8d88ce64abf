// Thin wrappers around the POSIX socket API that convert addresses and return descriptive errors.
#pragma once

#include <vector>

#include <sys/socket.h>

#include <troupe/endpoint.hpp>
#include <troupe/result.hpp>

namespace troupe::net {

/// A socket address in the kernel's format.
struct socket_address {
  sockaddr_storage storage{};
  socklen_t size = 0;
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
};
socket_address to_socket_address(const endpoint& location);
/// Converts a kernel address to an endpoint. For a Unix socket, see `endpoint_from_unix_name`.
endpoint to_endpoint(const sockaddr_storage& storage);

/// A file descriptor that is closed when it goes out of scope.
class owned_fd {
 public:
  explicit owned_fd(int fd = -1) : fd_(fd) {}
  owned_fd(owned_fd&& other) noexcept : fd_(other.release()) {}
  owned_fd& operator=(owned_fd&& other) noexcept;
  ~owned_fd();
  int get() const { return fd_; }
  int release();

 private:
  int fd_;
};

/// Creates a non-blocking socket. On failure, the descriptor is invalid and `errno` is set.
owned_fd open_socket(int family, int type);
/// Returns the address to which the socket is bound.
result<endpoint> local_endpoint(int fd);

/// A listening TCP socket and the address that it is bound to.
struct listening_socket {
  owned_fd fd;
  endpoint bound;
};
/// Listens on TCP only. Port 0 picks a free port. Returns the same errors as `listen_on`.
result<listening_socket> listen_tcp(const endpoint& address);

/// A listening TCP socket and a UDP socket that are bound to the same port.
struct listening_sockets {
  owned_fd tcp;
  owned_fd udp;
  endpoint bound;
};
/// Listens on TCP and UDP. Port 0 picks a port that is free for both. Returns `already_exists` if the port is
/// in use, `invalid_argument` if the address does not belong to this machine, and `unavailable` if a socket
/// call fails for another reason.
result<listening_sockets> listen_on(const endpoint& address);

/// Starts a non-blocking TCP connect. The socket becomes writable when the connect succeeds or fails. Returns
/// `unavailable` if it fails immediately.
result<owned_fd> begin_connect(const endpoint& destination);

/// Returns and clears the socket's pending error (SO_ERROR). After a non-blocking connect, 0 means success.
int take_socket_error(int fd);

/// Resolves "HOST:PORT", where HOST is a name or an IP address. Blocks during the DNS lookup. Returns
/// `invalid_argument` if the string is malformed, and `not_found` if the name does not resolve.
result<std::vector<endpoint>> resolve(std::string_view host_and_port);

/// Returns the message for an errno value, such as "Broken pipe".
std::string describe_errno(int error_number);

}  // namespace troupe::net
