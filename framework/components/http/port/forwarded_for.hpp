// Finds a request's client behind reverse proxies, from the header X-Forwarded-For. The functions do no I/O.
#pragma once

#include <span>

#include <troupe/endpoint.hpp>

#include "base/ip_range.hpp"
#include "http/codec/message.hpp"

namespace troupe::http {

/// Returns the address of the client that sent a request through `peer`. Each proxy appends the address of
/// its own client to X-Forwarded-For, so the last address that is not a trusted proxy is the first that a
/// client cannot forge.
endpoint find_client(const endpoint& peer, const header_list& headers,
                     std::span<const ip_range> trusted_proxies);

}  // namespace troupe::http
