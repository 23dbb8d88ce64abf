// The short way between two nodes of one machine: a Unix socket beside the TCP port, which carries the same
// bytes in half the time.
//
// Its name is the address that others dial, in Linux's abstract names: there is no file, and nothing is left
// of it. Those are of a network namespace, so it is there exactly where TCP would have gone through loopback.
#pragma once

#include <optional>

#include <troupe/base/endpoint.hpp>
#include <troupe/base/result.hpp>

#include "net/socket.hpp"

namespace troupe::net {

/// For whoever dials `advertised`. Errors: unavailable; a node goes without, then.
result<owned_fd> listen_nearby(const endpoint& advertised);

/// A connection to who listens there on this machine, as the same user or as root; nothing where it takes
/// TCP.
std::optional<owned_fd> connect_nearby(const endpoint& to);

/// What its name says, as the kernel gives it; 127.0.0.1:0 where it has none.
endpoint advertised_by(const sockaddr_storage& name);
/// Whether it is one of these.
bool is_nearby(int fd);

}  // namespace troupe::net
