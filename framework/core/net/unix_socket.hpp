// A Unix socket fast path for nodes on the same machine. It carries the same bytes as TCP, with about half
// the latency.
//
// A node listens on a socket in Linux's abstract namespace, named after its advertised address, so there is
// no file to clean up. Abstract names are scoped to the network namespace, so the socket is reachable exactly
// when TCP would use the loopback interface.
#pragma once

#include <optional>

#include <troupe/endpoint.hpp>
#include <troupe/result.hpp>

#include "net/socket.hpp"

namespace troupe::net {

/// Listens on the Unix socket for the address `advertised`. Returns `unavailable` on failure, in which case
/// the node can still use TCP.
result<owned_fd> listen_unix(const endpoint& advertised);

/// Connects to the Unix socket for `address`, if its listener is on this machine and runs as the same user or
/// as root. Otherwise returns nullopt, and the caller should use TCP.
std::optional<owned_fd> connect_unix(const endpoint& address);

/// Returns the address encoded in a Unix socket's name, or 127.0.0.1:0 if the name does not contain one.
endpoint endpoint_from_unix_name(const sockaddr_storage& name);
bool is_unix_socket(int fd);

}  // namespace troupe::net
