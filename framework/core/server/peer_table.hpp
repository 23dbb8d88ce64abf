// The peers that are connected to this node, with their memory budgets and connection limits.
//
// A peer is identified by the name in its certificate. Without a certificate, it is identified by the node id
// from its handshake together with its source address, so that nodes on the same machine are separate peers.
// Performs no I/O and is not thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>
#include <troupe/principal.hpp>
#include <troupe/result.hpp>

#include "server/options.hpp"
#include "server/partial_messages.hpp"
#include "server/peer_budget.hpp"

namespace troupe::server {

class peer_table {
 public:
  peer_table(const server::options& options, std::size_t max_message_bytes, memory_shares memory);

  /// Returns the name that identifies a peer in this table. `certificate` may be null.
  static std::string name_of(const principal* certificate, node_id node, const endpoint& source);

  std::shared_ptr<peer_budget> make_budget() const {
    return std::make_shared<peer_budget>(max_peer_bytes_, max_message_bytes_, memory_);
  }
  /// Registers a connection and returns its peer's memory budget. Fails with `RESOURCE_EXHAUSTED` if the peer
  /// or its IP address has too many connections.
  result<std::shared_ptr<peer_budget>> add_connection(const std::string& peer, const endpoint& source);
  /// Returns the tracker of the peer's partially received messages. It is valid while the peer is connected.
  partial_messages& partial_messages_of(const std::string& peer) { return peers_.at(peer).partial; }
  /// Unregisters a connection. Call it once for each successful `add_connection`, with the same arguments.
  void remove_connection(const std::string& peer, const endpoint& source);
  /// Removes the peers that have no connections and none of whose requests are still being handled. A peer
  /// that reconnects before it is removed keeps its memory budget.
  void prune();

  std::size_t size() const { return peers_.size(); }

 private:
  struct entry {
    std::shared_ptr<peer_budget> budget;
    partial_messages partial;
    std::size_t connections = 0;
  };

  server::options options_;
  std::size_t max_message_bytes_;
  memory_shares memory_;
  std::size_t max_peer_bytes_;
  std::map<std::string, entry> peers_;
  std::map<std::array<std::uint8_t, 16>, std::size_t> connections_by_address_;
};

}  // namespace troupe::server
