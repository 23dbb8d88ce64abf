// The part of `ingress` that enforces per-peer connection and memory limits (peer_table.hpp,
// peer_budget.hpp).
#include <memory>
#include <utility>

#include "server/ingress.hpp"
#include "wire/control_frame_builder.hpp"
#include "wire/control_frames.hpp"

namespace troupe::server {

result<std::shared_ptr<peer_budget>> ingress::add_peer(inbound_connection& peer, node_id node) {
  auto name = peer_table::name_of(peer.connection->peer_identity(), node, peer.address);
  auto budget = registry_.complete_handshake(peer.connection->tag, name, peer.address);
  if (!budget) return budget;
  peer.usage.name = std::move(name);
  peer.usage.buffers = charge_peer(*budget, &peer_budget::buffers, peer_table::connection_overhead);
  peer.usage.unsent = charge_peer(*budget, &peer_budget::responses);
  return budget;
}

void ingress::on_output_held(net::connection& connection, std::size_t bytes) {
  connections_.at(connection.tag).usage.unsent.resize(bytes);
}

void ingress::on_congestion(net::connection& connection, congestion) {
  apply_backpressure(connections_.at(connection.tag));
}

std::array<connection_id, 2> ingress::set_partial_bytes(inbound_connection& peer, std::size_t bytes) {
  peer.usage.buffers.resize(peer_table::connection_overhead + bytes);
  return registry_.update_partial(peer.connection->tag, peer.usage.name,
                                  std::exchange(peer.partial_bytes, bytes), bytes);
}

bool ingress::waits_for_other_connection(const inbound_connection& peer) const {
  if (peer.partial_bytes == 0 || peer.session.caller == nullptr) return false;
  return registry_.must_wait({peer.partial_bytes, peer.connection->tag}, peer.usage.name,
                             peer.session.caller->budget->max_partial_bytes());
}

void ingress::close_blocking_connection() {
  constexpr std::uint64_t min_progress_bytes = 4u << 20;
  const auto find_blocking = [this]() -> read_progress {
    const auto found = connections_.find(registry_.blocking_connection());
    if (found == connections_.end()) return {};  // There is none, or it belongs to another loop.
    return {found->first, found->second.connection->received_bytes()};
  };
  if (const auto current = find_blocking();
      current.id != 0 && current.id == blocking_.id &&
      current.received_bytes - blocking_.received_bytes < min_progress_bytes) {
    const auto& peer = connections_.at(current.id);
    log_error_("closed the connection from " + to_string(peer.address) +
               ": the peer sent a large message at less than 4 MiB/s while other connections waited for "
               "memory; raise server.max_memory_bytes to receive more messages at once");
    peer.connection->close("a slow partial message was blocking other connections");
  }
  blocking_ = find_blocking();
}

void ingress::apply_backpressure(inbound_connection& peer) {
  if (!peer.usage.waits_for_budget && peer.session.caller != nullptr &&
      (!peer.session.caller->budget->may_read() || waits_for_other_connection(peer))) {
    peer.usage.waits_for_budget = true;
    dispatcher_.when_readable(peer.session.caller->budget, [this, id = peer.connection->tag] {
      const auto found = connections_.find(id);
      if (found == connections_.end()) return;
      found->second.usage.waits_for_budget = false;
      if (waits_for_other_connection(found->second)) return apply_backpressure(found->second);
      // Read from the connection at least once, even if the peer's memory budget is exhausted again.
      // Otherwise its pings and cancellations might never be read.
      update_reading(found->second);
    });
  }
  update_reading(peer);
}

void ingress::keep_paused_connections_alive(time_point now) {
  if (now < next_keepalive_) return;
  next_keepalive_ = now + 200ms;
  wire::control_frame_builder pong(wire::pong{});
  for (auto& [id, peer] : connections_) {
    if (!peer.usage.waits_for_budget || peer.connection->queued_bytes() > 0) continue;
    peer.usage.sent_bytes += wire::frame_bytes(pong);  // A pong must not count as write progress.
    peer.connection->send(pong, net::connection::when_full::append);
  }
}

void ingress::update_reading(inbound_connection& peer) {
  const bool pause = peer.usage.waits_for_budget || peer.connection->is_congested();
  if (pause)
    peer.connection->pause_reading();
  else if (peer.usage.paused)  // Resume only if this function paused the connection. A pause by the fault
                               // injector must stay.
    peer.connection->resume_reading();
  peer.usage.paused = pause;
}

bool ingress::check_write_timeout(inbound_connection& peer, time_point now) const {
  const auto& connection = *peer.connection;
  auto& limits = peer.usage;
  const bool progressed =
      std::exchange(limits.sent_bytes, connection.sent_bytes()) != connection.sent_bytes();
  // While reading is paused, nothing arrives on the connection, not even pings, so the idle timeout would
  // close it. Count it as active if the peer is still reading responses, or if the pause is caused by a large
  // message on another connection.
  if (limits.paused && (progressed || waits_for_other_connection(peer))) peer.last_activity = now;
  if (connection.queued_bytes() == 0)
    limits.blocked_since = never;
  else if (progressed || limits.blocked_since == never)
    limits.blocked_since = now;
  return limits.blocked_since != never && now - limits.blocked_since >= options_.write_timeout;
}

}  // namespace troupe::server
