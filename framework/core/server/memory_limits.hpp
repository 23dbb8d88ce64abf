// Derives the server's memory limits from its options, and from the container's memory if they are not set.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "actors/budget.hpp"
#include "server/options.hpp"

namespace troupe::server {

/// All sizes are in bytes.
struct memory_limits {
  explicit memory_limits(const server::options& options,
                         std::uint64_t process_bytes = runtime::process_memory_bytes())
      : per_use((options.max_memory_bytes != 0 ? options.max_memory_bytes
                                               : runtime::default_memory_limit(768u << 20, process_bytes)) /
                3),
        per_peer(std::max<std::size_t>(options.max_peer_bytes != 0 ? options.max_peer_bytes : per_use / 8 * 7,
                                       8u << 20)) {}

  /// The node's limit for each of admitted requests, partially received messages and unsent responses. They
  /// do not share one limit, because each must drain into the next.
  std::size_t per_use;
  std::size_t per_peer;
};

}  // namespace troupe::server
