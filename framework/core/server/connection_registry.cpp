#include "server/connection_registry.hpp"

#include <algorithm>

#include "base/ip_range.hpp"
#include "net/process.hpp"

namespace troupe::server {

connection_registry::connection_registry(const server::options& options, std::size_t max_message_bytes,
                                         std::size_t loop_count, const memory_shares& memory)
    : options_(options),
      memory_(memory),
      max_message_bytes_(max_message_bytes),
      max_peer_bytes_(std::max<std::size_t>(
          options.max_peer_bytes != 0 ? options.max_peer_bytes : memory.total->limit() / 2, 8u << 20)),
      loops_(loop_count),
      // Unauthenticated peers must not use up the file descriptors that legitimate peers need.
      handshakes_(std::min(options.max_pending_handshakes, net::max_descriptors() / 4)) {}

std::string connection_registry::peer_name(const principal* certificate, node_id node,
                                           const endpoint& source) {
  return certificate != nullptr ? to_string(*certificate)
                                : to_hex(node.value) + " at " + format_ip_address(source);
}

std::optional<connection_registry::assignment> connection_registry::add(const endpoint& source) {
  // The number of connections beyond `max_connections` that are accepted only to send them a rejection.
  // Further connections are closed without one.
  constexpr std::size_t max_excess_connections = 64;
  const std::lock_guard lock(mutex_);
  if (size_ >= options_.max_connections + max_excess_connections) return std::nullopt;
  const auto lowest = std::ranges::min(loops_);
  auto id = last_id_ + 1;
  while (loops_[loop_of(id)] != lowest) ++id;
  last_id_ = id;
  ++loops_[loop_of(id)].connections;
  return assignment{id, ++size_ > options_.max_connections, handshakes_.add(id, source)};
}

result<std::shared_ptr<peer_budget>> connection_registry::complete_handshake(connection_id id,
                                                                             const std::string& peer,
                                                                             const endpoint& source) {
  const std::lock_guard lock(mutex_);
  handshakes_.remove(id, source);
  const auto address = connections_by_address_.find(source.address);
  if (address != connections_by_address_.end() && address->second >= options_.max_connections_per_address())
    return error{code::resource_exhausted, "address " + format_ip_address(source) + " already has " +
                                               std::to_string(address->second) +
                                               " connections to this node; lower the callers' event_loops, "
                                               "or raise server.max_connections"};
  auto& state = peers_[peer];
  // A node with one event loop needs up to four connections to a peer: one for calls, one that replaces that
  // connection when it is renewed, one for exchanging member lists, and one for a ping over TCP.
  constexpr std::size_t min_connections_per_peer = 4;
  constexpr std::size_t connection_overhead = 256u << 10;  // An upper bound on the fixed I/O buffers.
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

void connection_registry::remove(connection_id id, const std::string& peer, const endpoint& source) {
  const std::lock_guard lock(mutex_);
  --size_;
  if (excluded_.erase(id) == 0) --loops_[loop_of(id)].connections;
  handshakes_.remove(id, source);
  if (peer.empty()) return;
  --peers_.at(peer).connections;
  if (--connections_by_address_.at(source.address) == 0) connections_by_address_.erase(source.address);
}

void connection_registry::exclude_from_load(connection_id id) {
  const std::lock_guard lock(mutex_);
  if (excluded_.insert(id).second) --loops_[loop_of(id)].connections;
}

void connection_registry::set_blocked(std::size_t loop, bool is_blocked) {
  const std::lock_guard lock(mutex_);
  loops_[loop].is_blocked = is_blocked;
}

void connection_registry::prune() {
  const std::lock_guard lock(mutex_);
  std::erase_if(peers_, [](const auto& peer) {
    return peer.second.connections == 0 && peer.second.budget.use_count() == 1;
  });
}

std::array<connection_id, 2> connection_registry::update_partial(connection_id id, const std::string& peer,
                                                                 std::size_t before, std::size_t after) {
  const std::lock_guard lock(mutex_);
  const auto update = [&](partial_messages& messages) {
    const auto largest = messages.largest().connection;
    messages.update(id, before, after);
    return largest;
  };
  return {update(partial_), peer.empty() ? 0 : update(peers_.at(peer).partial)};
}

bool connection_registry::must_wait(const partial_messages::entry& candidate, const std::string& peer) {
  const std::lock_guard lock(mutex_);
  const auto& state = peers_.at(peer);
  return state.partial.must_wait(candidate, state.budget->max_partial_bytes()) ||
         partial_.must_wait(candidate, memory_.buffers->limit());
}

connection_id connection_registry::blocking_connection() {
  const std::lock_guard lock(mutex_);
  const auto largest = partial_.largest();
  return partial_.bytes() - largest.bytes > memory_.buffers->limit() ? largest.connection : 0;
}

}  // namespace troupe::server
