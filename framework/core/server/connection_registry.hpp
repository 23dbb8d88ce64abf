// The inbound connections of a node, across all its event loops. The registry assigns each connection to a
// loop, and holds the state behind the limits on connections, handshakes, peers and partially received
// messages.
//
// It is thread-safe. Its lock is taken when a connection opens or closes, and while a message of more than 64
// KiB arrives, but not for other calls.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>
#include <troupe/principal.hpp>
#include <troupe/result.hpp>

#include "server/options.hpp"
#include "server/partial_messages.hpp"
#include "server/peer_budget.hpp"
#include "server/pending_handshakes.hpp"

namespace troupe::server {

/// Identifies an inbound connection and its event loop. Ids increase, and are never 0.
using connection_id = std::uint64_t;

class connection_registry {
 public:
  connection_registry(const server::options& options, std::size_t max_message_bytes, std::size_t loop_count,
                      const memory_shares& memory);

  std::size_t loop_of(connection_id id) const { return id % loops_.size(); }

  struct assignment {
    connection_id id = 0;
    bool is_over_limit = false;            // If true, the connection must only be sent a rejection.
    std::optional<connection_id> evicted;  // A pending handshake that must be closed to make room.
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
