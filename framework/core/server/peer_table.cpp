#include "server/peer_table.hpp"

#include <algorithm>
#include <utility>

namespace troupe::server {

namespace {

/// A node with one event loop needs up to four connections to a peer: one for calls, one that replaces that
/// connection when it is renewed, one for exchanging member lists, and one for a ping over TCP.
constexpr std::size_t min_connections_per_peer = 4;
/// An upper bound on a connection's fixed I/O buffers.
constexpr std::size_t connection_overhead = 256u << 10;

std::string host_of(const endpoint& source) {
  const auto text = to_string(source);
  return text.substr(0, text.rfind(':'));
}

}  // namespace

peer_table::peer_table(const server::options& options, std::size_t max_message_bytes, memory_shares memory)
    : options_(options),
      max_message_bytes_(max_message_bytes),
      memory_(std::move(memory)),
      max_peer_bytes_(std::max<std::size_t>(
          options.max_peer_bytes != 0 ? options.max_peer_bytes : memory_.total->limit() / 2, 8u << 20)) {}

std::string peer_table::name_of(const principal* certificate, node_id node, const endpoint& source) {
  return certificate != nullptr ? to_string(*certificate) : to_hex(node.value) + " at " + host_of(source);
}

result<std::shared_ptr<peer_budget>> peer_table::add_connection(const std::string& peer,
                                                                const endpoint& source) {
  const auto address = connections_by_address_.find(source.address);
  if (address != connections_by_address_.end() && address->second >= options_.max_connections_per_address())
    return error{code::resource_exhausted, "address " + host_of(source) + " already has " +
                                               std::to_string(address->second) +
                                               " connections to this node; lower the callers' event_loops, "
                                               "or raise server.max_connections"};
  auto& state = peers_[peer];
  const auto memory_limit = max_peer_bytes_ / 2 / connection_overhead;
  const auto count_limit = options_.max_connections / 2;
  if (state.connections >= std::max(std::min(memory_limit, count_limit), min_connections_per_peer))
    return error{code::resource_exhausted,
                 "peer " + peer + " already has " + std::to_string(state.connections) +
                     " connections to this node; give each process its own certificate, lower its "
                     "event_loops, or raise " +
                     (memory_limit < count_limit ? "max_memory_bytes" : "server.max_connections")};
  if (!state.budget) state.budget = make_budget();
  ++state.connections;
  ++connections_by_address_[source.address];
  return state.budget;
}

void peer_table::remove_connection(const std::string& peer, const endpoint& source) {
  --peers_.at(peer).connections;
  if (--connections_by_address_.at(source.address) == 0) connections_by_address_.erase(source.address);
}

void peer_table::prune() {
  std::erase_if(peers_, [](const auto& peer) {
    return peer.second.connections == 0 && peer.second.budget.use_count() == 1;
  });
}

}  // namespace troupe::server
