// The peers that have links to this node: their memory budgets, and the limits on their number of links.
//
// A peer is the name in a certificate. Without a certificate it is the node id from the hello, together with
// the source address, so that many nodes on one machine are separate peers. Sans-IO; not thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include <troupe/base/endpoint.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/principal.hpp>
#include <troupe/base/result.hpp>
#include <troupe/server/server_options.hpp>

#include "server/partial_messages.hpp"
#include "server/peer_budget.hpp"

namespace troupe::server {

class peer_table {
 public:
  /// The bytes that a link's own buffers take at most, apart from the messages in them.
  static constexpr std::size_t link_overhead = 256u << 10;

  /// `message_max` is the size of the largest message, in bytes.
  peer_table(const server_options& options, std::size_t message_max);

  /// `certificate` may be null.
  static std::string name_of(const principal* certificate, node_id node, const endpoint& from);

  /// Counts a new link and returns its peer's budget. Errors: resource_exhausted if the peer or the address
  /// has too many links.
  result<std::shared_ptr<peer_budget>> add_link(const std::string& peer, const endpoint& from);
  /// Valid while the peer has a link.
  partial_messages& partial_messages_of(const std::string& peer) { return peers_.at(peer).partial; }
  /// Call it once for each successful `add_link`, with the same arguments.
  void remove_link(const std::string& peer, const endpoint& from);
  /// Forgets the peers that have neither links nor running handlers. Until then, a peer that reconnects gets
  /// its old budget.
  void prune();

  std::size_t size() const { return peers_.size(); }

 private:
  struct entry {
    std::shared_ptr<peer_budget> budget;
    partial_messages partial;
    std::size_t links = 0;
  };

  server_options options_;
  std::size_t message_max_;
  std::shared_ptr<node_backlog> backlog_;
  std::map<std::string, entry> peers_;
  std::map<std::array<std::uint8_t, 16>, std::size_t> links_by_address_;
};

}  // namespace troupe::server
