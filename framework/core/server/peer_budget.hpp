// The memory budget of one peer. It bounds the memory that this node holds on the peer's behalf, across all
// of the peer's connections, by applying backpressure and rejecting requests.
//
// With a limit of L bytes (`tuning::max_peer_bytes`):
//
//   condition                         action
//   unsent responses > L/4 or 64 MiB  start no handlers for the peer, and pause its streams and connections
//   total > L/2 and unsent > 1 MiB    as above
//   requests > L/2                    reject further requests as overload
//   partial messages > L/8            of the connections with a partial message, read only the largest
//   total > L                         stop reading from the peer's connections
//   total > L + one message           discard the responses of handlers that were already running
//
// Open streams are not part of the total, because backpressure does not end them. Everything also counts
// against the node's `memory_shares`, with the same actions.
//
// These rules cannot deadlock. A paused handler waits only for the peer to read its responses, never for
// another handler. Requests and partial messages alone stay below L (`partial_messages`), so they cannot
// stop the reads that would complete them.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "admission/admission_decision.hpp"
#include "runtime/budget.hpp"

namespace troupe::server {

/// The server's shares of the node's memory budget, for all callers together. They are separate, because each
/// must drain into the next, and because open streams must leave memory for unary calls.
struct memory_shares {
  runtime::budget_ptr total;
  runtime::budget_ptr buffers = make_memory_share(total);    // partial messages and unread uploads
  runtime::budget_ptr requests = make_memory_share(total);   // unary requests, and all decoded values
  runtime::budget_ptr responses = make_memory_share(total);  // responses and items that are not yet written
  /// The requests of streams, until they end.
  runtime::budget_ptr streams = make_memory_share(total, runtime::memory_percent::server_streams);
};

/// The usage that all event loops of a node add up in order to enforce the node's limits.
struct node_usage {
  const memory_shares memory;
  std::atomic<std::size_t> streams{0};
};

/// Limits the memory that this node holds on behalf of one peer. All sizes are in bytes. Thread-safe.
class peer_budget {
 public:
  /// The estimated memory that a request or an open stream uses in addition to its message, in bytes.
  static constexpr std::size_t request_overhead = 4u << 10;
  /// The limit on a peer's unsent responses while the peer or the node is under memory pressure.
  static constexpr std::size_t max_backlog_under_pressure = 1u << 20;

  /// `limit` is the memory that this node may use for the peer. A message of the maximum size,
  /// `max_message_bytes`, can be received even if `limit` is smaller.
  peer_budget(std::size_t limit, std::size_t max_message_bytes, const memory_shares& node)
      : requests(limit / 2, node.requests, runtime::memory_batch_bytes),
        streams(node.streams, 90),
        responses(std::min<std::size_t>(limit / 4, 64u << 20), node.responses),
        // A connection can be partway through two messages at once: one for a call and one for a stream item.
        buffers(std::max(limit, limit / 8 + 2 * max_message_bytes), node.buffers),
        node_memory_(node.total),
        max_bytes_(limit),
        max_message_bytes_(max_message_bytes) {}

  /// Returns true if the peer must read some of its responses before more are produced for it.
  bool is_backlogged() const {
    return responses.used() > max_backlog_under_pressure &&
           (!responses.has_room(0) || total() > max_total_bytes() / 2);
  }
  /// Returns whether a request of `bytes` fits into the peer's budget. If the peer has no requests in flight,
  /// a request of any size fits.
  bool can_admit(std::size_t bytes) const {
    return requests.used() == 0 || requests.used() + bytes <= requests.limit();
  }
  /// Returns the rejection for a request that `can_admit` does not allow.
  admission::rejection rejection() const {
    return {admission::reject_reason::peer_memory_limit, requests.used(), max_bytes()};
  }
  bool may_read() const { return !is_backlogged() && total() <= max_total_bytes(); }
  /// Returns whether the budget has space for another `bytes` of unsent responses.
  bool may_keep_response(std::size_t bytes) const {
    return responses.used() <= max_backlog_under_pressure ||
           (total() + bytes <= max_total_bytes() + max_message_bytes_ && fits_into_node(bytes));
  }
  bool fits_into_node(std::size_t bytes) const { return node_memory_->has_room(bytes); }
  /// The limit on bytes of partially received messages across the peer's connections. The connection with the
  /// most such bytes is exempt, so that one message can always complete.
  std::size_t max_partial_bytes() const { return max_bytes_ / 8; }
  std::size_t max_bytes() const { return max_bytes_; }

  /// Returns the share of `streams` for one client of a `gateway`, so that it cannot crowd out the others.
  static runtime::budget_ptr streams_of(const std::shared_ptr<peer_budget>& gateway,
                                        std::string_view principal) {
    const std::lock_guard lock(gateway->clients_mutex_);
    auto& clients = gateway->clients_;
    if (clients.size() >= gateway->prune_at_size_) {
      std::erase_if(clients, [](const auto& entry) { return entry.second.expired(); });
      gateway->prune_at_size_ = 2 * clients.size() + 1;
    }
    auto& known = clients[std::string(principal)];
    auto share = known.lock();
    if (!share) known = share = runtime::make_memory_share({gateway, &gateway->streams}, 90);
    return share;
  }

  // See `memory_shares`. They have separate cache lines, because the event loop writes `requests` for every
  // call while handler threads read `responses`.
  alignas(64) runtime::budget requests;
  runtime::budget streams;
  alignas(64) runtime::budget responses;
  alignas(64) runtime::budget buffers;

 private:
  std::size_t total() const { return requests.used() + responses.used() + buffers.used(); }
  /// The buffers may take all of the peer's memory.
  std::size_t max_total_bytes() const { return buffers.limit(); }

  const runtime::budget_ptr node_memory_;
  const std::size_t max_bytes_;
  const std::size_t max_message_bytes_;
  std::mutex clients_mutex_;  // guards the following members
  std::map<std::string, std::weak_ptr<runtime::budget>> clients_;
  std::size_t prune_at_size_ = 0;
};

/// Counts `bytes` against one of the budgets of `peer`. If that is null, it counts nothing.
inline runtime::permit charge_peer(const std::shared_ptr<peer_budget>& peer,
                                   runtime::budget peer_budget::*use, std::size_t bytes = 0) {
  return runtime::permit(peer ? runtime::budget_ptr(peer, &(*peer.*use)) : nullptr, bytes);
}

/// Counts the memory of a decoded value against `peer`, as far as it exceeds the charge for a request with
/// its message. Returns nothing if the peer's other requests have used up the budget.
inline std::optional<runtime::permit> charge_decoded(const std::shared_ptr<peer_budget>& peer,
                                                     std::size_t decoded_bytes, std::size_t message_bytes) {
  const auto charged = message_bytes + peer_budget::request_overhead;
  if (decoded_bytes <= charged || !peer) return runtime::permit();
  if (peer->requests.used() > peer->requests.limit() + charged) return std::nullopt;
  return charge_peer(peer, &peer_budget::requests, decoded_bytes - charged);
}

}  // namespace troupe::server
