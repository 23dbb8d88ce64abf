#include "server/connection_registry.hpp"

#include <algorithm>

#include "net/process.hpp"

namespace troupe::server {

namespace {

/// The number of connections beyond `max_connections` that are accepted only to send them a rejection.
/// Further connections are closed without one.
constexpr std::size_t max_excess_connections = 64;

}  // namespace

connection_registry::connection_registry(const server::options& options, std::size_t max_message_bytes,
                                         std::size_t loop_count, const memory_shares& memory)
    : options_(options),
      buffers_(memory.buffers),
      loops_(loop_count),
      // Unauthenticated peers must not use up the file descriptors that legitimate peers need.
      handshakes_(std::min(options.max_pending_handshakes, net::max_descriptors() / 4)),
      peers_(options, max_message_bytes, memory) {}

std::optional<connection_registry::assignment> connection_registry::add(const endpoint& source) {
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
  return peers_.add_connection(peer, source);
}

void connection_registry::remove(connection_id id, const std::string& peer, const endpoint& source) {
  const std::lock_guard lock(mutex_);
  --size_;
  if (excluded_.erase(id) == 0) --loops_[loop_of(id)].connections;
  handshakes_.remove(id, source);
  if (!peer.empty()) peers_.remove_connection(peer, source);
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
  peers_.prune();
}

std::array<connection_id, 2> connection_registry::update_partial(connection_id id, const std::string& peer,
                                                                 std::size_t before, std::size_t after) {
  const std::lock_guard lock(mutex_);
  const auto update = [&](partial_messages& messages) {
    const auto largest = messages.largest().connection;
    messages.update(id, before, after);
    return largest;
  };
  return {update(partial_), peer.empty() ? 0 : update(peers_.partial_messages_of(peer))};
}

bool connection_registry::must_wait(const partial_messages::entry& candidate, const std::string& peer,
                                    std::size_t max_peer_bytes) {
  const std::lock_guard lock(mutex_);
  return peers_.partial_messages_of(peer).must_wait(candidate, max_peer_bytes) ||
         partial_.must_wait(candidate, buffers_->limit());
}

connection_id connection_registry::blocking_connection() {
  const std::lock_guard lock(mutex_);
  const auto largest = partial_.largest();
  return partial_.bytes() - largest.bytes > buffers_->limit() ? largest.connection : 0;
}

}  // namespace troupe::server
