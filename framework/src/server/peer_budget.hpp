// The memory budget of one peer. It bounds the memory that this node holds on the peer's behalf, across all
// of the peer's connections, by applying backpressure and rejecting requests.
//
// With a limit of L bytes (`server.max_peer_bytes`):
//
//   condition                         action
//   unsent responses > L/4            start no handlers for the peer, and pause its streams and connections
//   total > L/2 and unsent > 1 MiB    as above
//   requests and open streams > L/2   reject further requests as overload
//   partial messages > L/8            of the connections with a partial message, read only the largest
//   total > L                         stop reading from the peer's connections
//   total > L + one message           discard the responses of handlers that were already running
//
// These rules cannot deadlock. A paused handler waits only for the peer to read its responses, never for
// another handler. Requests and partial messages alone stay below L (partial_messages.hpp), so they cannot
// stop the reads that would complete them.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include <troupe/detail/server/memory_charge.hpp>

#include "admission/admission_decision.hpp"

namespace troupe::server {

/// The total size of the unsent responses for all peers of a node, in bytes. Thread-safe.
struct node_backlog {
  explicit node_backlog(std::size_t limit) : max_bytes(limit) {}

  const std::size_t max_bytes;
  std::atomic<std::size_t> bytes{0};
};

/// Limits the memory that this node holds on behalf of one peer. All sizes are in bytes. Thread-safe.
class peer_budget {
 public:
  /// The estimated memory that a request or an open stream uses in addition to its message, in bytes.
  static constexpr std::size_t request_overhead = 4u << 10;
  /// The limit on a peer's unsent responses while the peer or the node is under memory pressure.
  static constexpr std::size_t max_backlog_under_pressure = 1u << 20;

  /// `limit` is the memory, in bytes, that this node may use for the peer. A message of the maximum size,
  /// `max_message_bytes`, can be received even if `limit` is smaller.
  peer_budget(std::size_t limit, std::size_t max_message_bytes, std::shared_ptr<node_backlog> node);

  /// Returns true if the peer must read some of its responses before more are produced for it.
  bool is_backlogged() const {
    const auto unsent = used(memory_use::responses);
    return unsent > max_bytes_ / 4 || (unsent > max_backlog_under_pressure && is_under_pressure());
  }
  /// Returns whether a request of `bytes` fits into the peer's budget. If the peer has no requests in flight,
  /// a request of any size fits.
  bool can_admit(std::size_t bytes) const;
  /// Returns the rejection for a request that `can_admit` does not allow.
  admission::rejection rejection() const {
    return {admission::reject_reason::peer_memory_limit, used(memory_use::requests), max_bytes()};
  }
  bool may_read() const { return !is_backlogged() && !is_exhausted(); }
  /// Returns whether the budget has space for another `bytes` of unsent responses.
  bool may_keep_response(std::size_t bytes) const;
  /// The limit on bytes of partially received messages across the peer's connections. The connection with the
  /// most such bytes is exempt, so that one message can always complete.
  std::size_t max_partial_bytes() const { return max_bytes_ / 8; }

  std::size_t used(memory_use use) const {
    return used_[static_cast<std::size_t>(use)].bytes.load(std::memory_order_relaxed);
  }
  std::size_t max_bytes() const { return max_bytes_; }

 private:
  friend class memory_charge;
  /// A byte counter on its own cache line. This avoids false sharing between the counters that the event loop
  /// writes for every request and the counter that handler threads read.
  struct alignas(64) counter {
    std::atomic<std::size_t> bytes{0};
  };

  std::size_t total() const;
  bool is_exhausted() const { return total() > max_total_bytes_; }
  bool is_under_pressure() const;
  /// Adds `bytes` to the counter for `use`. To subtract, pass a negated value; the addition wraps around.
  void add(memory_use use, std::size_t bytes);

  std::size_t max_bytes_;
  std::size_t max_message_bytes_;
  std::size_t max_total_bytes_;
  std::shared_ptr<node_backlog> node_;
  std::array<counter, 3> used_;
};

}  // namespace troupe::server
