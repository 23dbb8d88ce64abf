// The memory budget of one peer: what a node holds on its behalf, over all of its links.
//
// With a limit of L bytes (`server.max_peer_bytes`):
//
//   unsent responses > L/4             backpressure: no handler starts, no stream sends, no link is read
//   total > L/2, with 1 MiB unsent     the same
//   requests and open streams > L/2    further requests are rejected as overload
//   partial messages > L/8             of the links that have one, only the largest is read
//   total > L                          backpressure: no link is read
//   total > L + one message            responses of handlers that were already running are discarded
//
// Handlers wait only for the peer to read, which never depends on another handler. Requests and partial
// messages cannot reach L on their own (partial_messages.hpp), so they do not deadlock the links.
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

/// The unsent responses of all peers of a node, in bytes. Thread-safe.
struct node_backlog {
  explicit node_backlog(std::size_t limit) : bytes_max(limit) {}

  const std::size_t bytes_max;
  std::atomic<std::size_t> bytes{0};
};

/// All sizes are in bytes. Thread-safe.
class peer_budget {
 public:
  /// The estimated memory of a request or an open stream, in addition to its message.
  static constexpr std::size_t request_overhead = 4u << 10;
  /// The unsent responses that a peer may have while its own memory or the node's is scarce.
  static constexpr std::size_t backlog_under_pressure = 1u << 20;

  /// `message_max` is the size of the largest message. Such a message can be received whatever the limit is.
  peer_budget(std::size_t bytes_max, std::size_t message_max, std::shared_ptr<node_backlog> node);

  /// Whether the peer has to read before more responses are produced for it.
  bool is_backlogged() const {
    const auto unsent = used(memory_use::responses);
    return unsent > bytes_max_ / 4 || (unsent > backlog_under_pressure && is_under_pressure());
  }
  /// Whether one more request of this size fits. If the peer has no requests, any size fits.
  bool admits(std::size_t bytes) const;
  /// The rejection for a request that does not fit.
  admission::rejection rejection() const {
    return {admission::reject_reason::peer_memory_limit, used(memory_use::requests), bytes_max()};
  }
  bool may_read() const { return !is_backlogged() && !is_exhausted(); }
  /// Whether a response of this size that has just been produced, or a copy of one, may be queued.
  bool may_keep_response(std::size_t bytes) const;
  /// What partial messages may take on all of the peer's links, except the link that holds the most.
  std::size_t partial_bytes_max() const { return bytes_max_ / 8; }

  std::size_t used(memory_use use) const {
    return used_[static_cast<std::size_t>(use)].bytes.load(std::memory_order_relaxed);
  }
  std::size_t bytes_max() const { return bytes_max_; }

 private:
  friend class memory_charge;
  /// The event loop writes some counters for every request, while handlers' threads read another.
  struct alignas(64) counter {
    std::atomic<std::size_t> bytes{0};
  };

  std::size_t total() const;
  bool is_exhausted() const { return total() > total_max_; }
  bool is_under_pressure() const;
  /// Modulo 2^64, so that it also subtracts.
  void add(memory_use use, std::size_t bytes);

  std::size_t bytes_max_;
  std::size_t message_max_;
  std::size_t total_max_;
  std::shared_ptr<node_backlog> node_;
  std::array<counter, 3> used_;
};

}  // namespace troupe::server
