// The key that identifies a client in a port's limits, as long as it has no principal.
#pragma once

#include <algorithm>

#include <troupe/endpoint.hpp>

namespace troupe::http {

/// An IPv4 address, or the /64 prefix of an IPv6 address, because one host usually owns a whole prefix.
using client_address = decltype(endpoint::address);

inline client_address client_address_of(const endpoint& peer) {
  auto address = peer.address;
  if (!peer.is_v4()) std::fill(address.begin() + 8, address.end(), 0);
  return address;
}

}  // namespace troupe::http
