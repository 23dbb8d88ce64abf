// The resource usage that all event loops of a node add up in order to enforce the node's limits.
#pragma once

#include <atomic>
#include <cstddef>
#include <utility>

namespace troupe::server {

struct node_usage {
  std::atomic<std::size_t> request_bytes{0};  // Updated through `batched_bytes`.
  std::atomic<std::size_t> streams{0};
};

/// One event loop's part of a shared byte count. The loop publishes its part in multiples of 64 KiB, so that
/// small requests rarely write to shared memory. The count is therefore too low by up to 64 KiB for each
/// loop. Linux's per-CPU counters work in a similar way.
class batched_bytes {
 public:
  explicit batched_bytes(std::atomic<std::size_t>& total) : total_(total) {}

  void set(std::size_t own_bytes) {
    const auto rounded = own_bytes / batch_bytes * batch_bytes;
    if (rounded != published_)
      total_.fetch_add(rounded - std::exchange(published_, rounded), std::memory_order_relaxed);
  }
  std::size_t of_other_loops() const { return total_.load(std::memory_order_relaxed) - published_; }

 private:
  static constexpr std::size_t batch_bytes = 64u << 10;

  std::atomic<std::size_t>& total_;
  std::size_t published_ = 0;
};

}  // namespace troupe::server
