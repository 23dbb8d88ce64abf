// The inbound connections of a node, across all its event loops. The registry assigns each connection to a
// loop, and holds the state behind the limits on connections, handshakes, peers and partially received
// messages.
//
// It is thread-safe. Its lock is taken when a connection opens or closes, and while a message of more than 64
// KiB arrives, but not for other calls.
#pragma once

#include <algorithm>
#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <unordered_set>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>
#include <troupe/principal.hpp>
#include <troupe/result.hpp>

#include "server/options.hpp"
#include "server/peer_budget.hpp"

namespace troupe::server {

/// Identifies an inbound connection and its event loop. Ids increase, and are never 0.
using connection_id = std::uint64_t;

/// Tracks the memory of partially received messages on a group of connections, and decides which of the
/// connections may be read.
///
/// A partial message frees its memory only when it is complete, so pausing every connection at a limit would
/// deadlock. The connection that holds the most bytes is therefore never paused, and the limit applies to the
/// sum over the others. That sum does not grow when a different connection becomes the largest. Total memory
/// is thus at most the limit, plus what one connection holds, plus one more read for each connection.
/// Performs no I/O and is not thread-safe.
class partial_messages {
 public:
  struct entry {
    std::size_t bytes = 0;
    connection_id connection = 0;

    friend auto operator<=>(const entry&, const entry&) = default;
  };

  /// Records that the size of the partially received messages on `connection` changed from `before` to
  /// `after` bytes.
  void update(connection_id connection, std::size_t before, std::size_t after) {
    entries_.erase({before, connection});
    if (after > 0) entries_.insert({after, connection});
    bytes_ = bytes_ - before + after;
  }

  std::size_t bytes() const { return bytes_; }
  /// Returns the connection that holds the most bytes, or a zeroed entry if there are no partial messages.
  entry largest() const { return entries_.empty() ? entry{} : *entries_.rbegin(); }
  /// Returns true if reading from `candidate` must pause under the limit `max_bytes`. A connection without a
  /// partial message never pauses, so small messages keep flowing.
  bool must_wait(const entry& candidate, std::size_t max_bytes) const {
    return candidate.bytes > 0 && candidate != largest() && bytes_ - largest().bytes > max_bytes;
  }

 private:
  std::set<entry> entries_;
  std::size_t bytes_ = 0;
};

/// Limits the number of connections that have not completed the handshake, as a defense against connection
/// floods.
///
/// Each such connection costs a socket and a few kilobytes. The limit must allow for the burst of
/// reconnections after a node restarts. Above the limit, the IP address with the most pending handshakes
/// loses its oldest one. Not thread-safe.
class pending_handshakes {
 public:
  explicit pending_handshakes(std::size_t max_size) : max_size_(max_size) {}

  /// Adds a connection. Connection ids must increase. If the limit is now exceeded, removes one connection
  /// and returns it. The caller must close it.
  std::optional<connection_id> add(connection_id connection, const endpoint& source) {
    size_ += by_host_[source.address].insert(connection).second ? 1 : 0;
    if (size_ <= max_size_) return std::nullopt;
    const auto busiest_host =
        std::max_element(by_host_.begin(), by_host_.end(), [](const auto& left, const auto& right) {
          if (left.second.size() != right.second.size()) return left.second.size() < right.second.size();
          // On a tie, pick the host with the oldest connection.
          return *left.second.begin() > *right.second.begin();
        });
    const auto evicted = *busiest_host->second.begin();
    remove(evicted, {.address = busiest_host->first});
    return evicted;
  }
  /// Removes a connection that has completed its handshake or closed. Does nothing if it is not in the set.
  void remove(connection_id connection, const endpoint& source) {
    const auto found = by_host_.find(source.address);
    if (found == by_host_.end()) return;
    size_ -= found->second.erase(connection);
    if (found->second.empty()) by_host_.erase(found);
  }

  std::size_t size() const { return size_; }

 private:
  std::size_t max_size_;
  std::size_t size_ = 0;
  std::map<std::array<std::uint8_t, 16>, std::set<connection_id>> by_host_;
};

class connection_registry {
 public:
  connection_registry(const server::options& options, std::size_t max_message_bytes, std::size_t loop_count,
                      const memory_shares& memory);

  std::size_t loop_of(connection_id id) const { return id % loops_.size(); }

  struct assignment {
    connection_id id = 0;
    bool is_over_limit = false;            // If true, the connection must only be sent a rejection.
    std::optional<connection_id> evicted;  // A pending handshake that must be closed for this one.
  };
  /// Assigns a new connection to the loop with the fewest connections; loops with equally few take turns.
  /// Returns nothing if there are too many connections even to send a rejection.
  std::optional<assignment> add(const endpoint& source);
  /// Stops counting a connection toward its loop's load, because it carries no calls. Otherwise the
  /// subscriptions of clients could fill one loop while their calls all go to another.
  void exclude_from_load(connection_id id);
  /// A blocked loop gets no new connections. REQUIRES: `loop` is not the first loop, which accepts them.
  void set_blocked(std::size_t loop, bool is_blocked);
  /// Returns the name that identifies a peer: the one in its `certificate` or, if that is null, its node id
  /// and address. Nodes on the same machine are thus separate peers.
  static std::string peer_name(const principal* certificate, node_id node, const endpoint& source);
  /// Records that a connection belongs to `peer`, and returns the peer's memory budget. Fails with
  /// `RESOURCE_EXHAUSTED` if the peer or its IP address has too many connections.
  result<std::shared_ptr<peer_budget>> complete_handshake(connection_id id, const std::string& peer,
                                                          const endpoint& source);
  /// Call it once for each assignment. `peer` is empty unless `complete_handshake` has succeeded.
  void remove(connection_id id, const std::string& peer, const endpoint& source);
  /// Returns a new budget for a peer, or for the callers in this process on one event loop.
  std::shared_ptr<peer_budget> make_budget() const {
    return std::make_shared<peer_budget>(max_peer_bytes_, max_message_bytes_, memory_);
  }
  /// Removes the peers that have no connections and none of whose requests are still being handled. A peer
  /// that reconnects before it is removed keeps its memory budget.
  void prune();

  /// Records that the partially received messages of a connection have changed from `before` to `after`
  /// bytes. Returns the connections of the node and of the peer that held the most such bytes before, or 0
  /// for none.
  std::array<connection_id, 2> update_partial(connection_id id, const std::string& peer, std::size_t before,
                                              std::size_t after);
  /// Returns true if `candidate` must pause because the partially received messages exceed the node's limit,
  /// or those of `peer` exceed its own.
  bool must_wait(const partial_messages::entry& candidate, const std::string& peer);
  /// Returns the connection for whose large message all other partially received messages wait, or 0.
  connection_id blocking_connection();

 private:
  struct loop_load {
    bool is_blocked = false;
    std::size_t connections = 0;

    friend auto operator<=>(const loop_load&, const loop_load&) = default;
  };

  struct peer_state {
    std::shared_ptr<peer_budget> budget;
    partial_messages partial;
    std::size_t connections = 0;
  };

  const server::options options_;
  const memory_shares memory_;
  const std::size_t max_message_bytes_, max_peer_bytes_;
  std::mutex mutex_;
  std::vector<loop_load> loops_;
  std::unordered_set<connection_id> excluded_;
  std::size_t size_ = 0;
  connection_id last_id_ = 0;
  pending_handshakes handshakes_;
  std::map<std::string, peer_state> peers_;
  std::map<std::array<std::uint8_t, 16>, std::size_t> connections_by_address_;
  partial_messages partial_;
};

}  // namespace troupe::server
