// The resource usage that all event loops of a node add up in order to enforce the node's limits.
#pragma once

#include <atomic>
#include <cstddef>

#include "actors/budget.hpp"

namespace troupe::server {

/// The server's shares of the node's memory budget, for all callers together. They are separate, because each
/// must drain into the next, and because open streams must leave memory for unary calls.
struct memory_shares {
  runtime::budget_ptr total;
  runtime::budget_ptr buffers = make_memory_share(total);    // partial messages and unread uploads
  runtime::budget_ptr requests = make_memory_share(total);   // unary requests, and all decoded values
  runtime::budget_ptr responses = make_memory_share(total);  // responses and items that are not yet written
  /// The requests of streams, until they end.
  runtime::budget_ptr streams = make_memory_share(total, runtime::long_lived_percent);
};

struct node_usage {
  const memory_shares memory;
  std::atomic<std::size_t> streams{0};
};

}  // namespace troupe::server
