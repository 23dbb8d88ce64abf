// The resource usage that all event loops of a node add up in order to enforce the node's limits.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

#include "actors/budget.hpp"
#include "server/memory_limits.hpp"

namespace troupe::server {

struct node_usage {
  /// Each loop counts its requests in multiples of this size, so that small requests rarely write to shared
  /// memory. `request_bytes` is therefore too low by up to that much for each loop, like Linux's per-CPU
  /// counters.
  static constexpr std::size_t request_batch_bytes = 64u << 10;

  explicit node_usage(const server::options& options)
      : request_bytes(std::make_shared<runtime::budget>(memory_limits(options).per_use)) {}

  const runtime::budget_ptr request_bytes;
  std::atomic<std::size_t> streams{0};
};

}  // namespace troupe::server
