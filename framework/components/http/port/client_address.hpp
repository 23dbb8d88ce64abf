// The address that identifies a client in a port's limits, as long as it has no principal.
#pragma once

#include <algorithm>
#include <span>

#include <troupe/endpoint.hpp>

#include "base/ip_range.hpp"
#include "http/codec/message.hpp"

namespace troupe::http {

/// An IPv4 address, or the /64 prefix of an IPv6 address, because one host usually owns a whole prefix.
using client_address = decltype(endpoint::address);

inline client_address client_address_of(const endpoint& peer) {
  auto address = peer.address;
  if (!peer.is_v4()) std::fill(address.begin() + 8, address.end(), 0);
  return address;
}

/// Returns the address of the client that sent a request through `peer`. Each proxy appends the address of
/// its own client to X-Forwarded-For, so the last address that is not a trusted proxy is the first that a
/// client cannot forge.
endpoint find_client(const endpoint& peer, const header_list& headers,
                     std::span<const ip_range> trusted_proxies);

}  // namespace troupe::http
