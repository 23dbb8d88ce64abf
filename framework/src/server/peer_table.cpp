#include "server/peer_table.hpp"

#include <algorithm>

namespace troupe::server {

namespace {

/// A node needs up to four links to a peer: one for calls, its replacement, a membership sync and a ping.
constexpr std::size_t peer_links_min = 4;

std::string host_of(const endpoint& from) {
  const auto text = to_string(from);
  return text.substr(0, text.rfind(':'));
}

}  // namespace

peer_table::peer_table(const server_options& options, std::size_t message_max)
    : options_(options),
      message_max_(message_max),
      backlog_(std::make_shared<node_backlog>(options.max_response_bytes)) {}

std::string peer_table::name_of(const principal* certificate, node_id node, const endpoint& from) {
  return certificate != nullptr ? to_string(*certificate) : to_hex(node.value) + " at " + host_of(from);
}

result<std::shared_ptr<peer_budget>> peer_table::add_link(const std::string& peer, const endpoint& from) {
  const auto address = links_by_address_.find(from.address);
  if (address != links_by_address_.end() && address->second >= options_.max_connections_per_address)
    return error{code::resource_exhausted,
                 "address " + host_of(from) + " already has " + std::to_string(address->second) +
                     " links to this node; raise server.max_connections_per_address"};
  auto& known = peers_[peer];
  const auto by_memory = options_.max_peer_bytes / 2 / link_overhead;
  const auto by_count = options_.max_connections / 2;
  if (known.links >= std::max(std::min(by_memory, by_count), peer_links_min))
    return error{code::resource_exhausted,
                 "peer " + peer + " already has " + std::to_string(known.links) +
                     " links to this node; give each process its own certificate, or raise " +
                     (by_memory < by_count ? "server.max_peer_bytes" : "server.max_connections")};
  if (!known.budget)
    known.budget = std::make_shared<peer_budget>(options_.max_peer_bytes, message_max_, backlog_);
  ++known.links;
  ++links_by_address_[from.address];
  return known.budget;
}

void peer_table::remove_link(const std::string& peer, const endpoint& from) {
  --peers_.at(peer).links;
  if (--links_by_address_.at(from.address) == 0) links_by_address_.erase(from.address);
}

void peer_table::prune() {
  std::erase_if(
      peers_, [](const auto& peer) { return peer.second.links == 0 && peer.second.budget.use_count() == 1; });
}

}  // namespace troupe::server
