// UDP delivery between simulated nodes. The network may delay, duplicate or drop each packet. Packets for a
// paused or blocked process wait in its socket buffer until the buffer is full.
#include <algorithm>
#include <string>
#include <utility>

#include "cluster.hpp"
#include "cluster_impl.hpp"

namespace troupe::simulator {

namespace {

/// Linux's default socket buffer size, and the per-datagram overhead that counts against it.
constexpr std::size_t socket_buffer_bytes = 212'992;
constexpr std::size_t socket_overhead_bytes = 512;
/// The number of outgoing packets that are held back for a process during `cluster::block`. Further packets
/// are dropped.
constexpr std::size_t max_held_packets = 64;

}  // namespace

void cluster::send_packet(std::uint32_t from, membership::actions::outgoing_packet& outgoing) {
  if (auto& process = nodes_[from]; process.blocked_until > now_) {
    if (process.held_packets.size() < max_held_packets) process.held_packets.push_back(std::move(outgoing));
    return;
  }
  if (packet_mutator_) packet_mutator_(outgoing.payload);
  std::size_t bytes = membership::packet_overhead_bytes;
  for (const auto& update : outgoing.payload.updates) bytes += size_bound(update);
  stats_.largest_packet = std::max(stats_.largest_packet, bytes);
  if (bytes > options_.mode.options.max_packet_bytes)
    checker_.report_violation(
        7, nodes_[from].name + " sent an oversized packet of " + std::to_string(bytes) + " bytes", now_);
  bytes += packet_envelope_bytes;
  ++stats_.packets;
  stats_.packet_bytes += bytes;
  nodes_[from].sent_bytes += bytes;
  const auto to = node_at(outgoing.destination);
  if (to == ~0u) return;
  const auto route = network_.route_packet(from, to);
  if (!route.is_delivered) return;

  std::uint32_t slot = 0;
  if (free_packets_.empty()) {
    slot = static_cast<std::uint32_t>(packets_.size());
    packets_.emplace_back();
  } else {
    slot = free_packets_.back();
    free_packets_.pop_back();
  }
  packets_[slot] = {std::move(outgoing.payload), from, static_cast<std::uint32_t>(bytes), 0, false};
  schedule_delivery(slot, to, route.delay);
  if (route.is_duplicated) schedule_delivery(slot, to, route.duplicate_delay);
  if (options_.network.replayed > 0 && random_.uniform() < options_.network.replayed)
    schedule_replay(slot, to);
}

void cluster::schedule_delivery(std::uint32_t slot, std::uint32_t to, duration delay) {
  ++packets_[slot].pending_deliveries;
  queue_.push(now_ + delay, {sim_event::kind::packet, to, slot, nodes_[to].generation});
}

/// Schedules a replay of the packet: a second delivery to the same process, after the original has arrived.
void cluster::schedule_replay(std::uint32_t slot, std::uint32_t to) {
  ++packets_[slot].pending_deliveries;
  const auto delay = options_.network.max_delay + options_.network.reorder_delay +
                     from_seconds(to_seconds(max_replay_delay) * random_.uniform());
  queue_.push(now_ + delay, {sim_event::kind::replay, to, slot, nodes_[to].generation});
}

void cluster::release_packet(std::uint32_t slot) {
  if (--packets_[slot].pending_deliveries > 0) return;
  packets_[slot].content = {};
  free_packets_.push_back(slot);
}

/// Delivers an arriving packet, or puts it in the socket buffer if the receiving process is paused or
/// blocked.
void cluster::on_packet(const sim_event& event) {
  auto& process = nodes_[event.node];
  const bool replayed = event.type == sim_event::kind::replay;
  if (!process.is_up || (replayed && process.generation != event.generation))
    return release_packet(event.slot);
  if (is_stalled(process)) {
    const auto buffer_cost = packets_[event.slot].bytes + socket_overhead_bytes;
    if (replayed || process.buffered_bytes + buffer_cost > socket_buffer_bytes) {
      ++stats_.socket_overflows;
      return release_packet(event.slot);
    }
    process.buffered_bytes += buffer_cost;
    return process.buffered_packets.push_back(event.slot);
  }
  if (replayed) ++stats_.replays;
  deliver_packet(event.slot, event.node,
                 replayed ? invariant_checker::arrival::replay : invariant_checker::arrival::first);
}

void cluster::deliver_packet(std::uint32_t slot, std::uint32_t to, invariant_checker::arrival arrival_kind) {
  auto& process = nodes_[to];
  auto& packet = packets_[slot];
  // The invariant checker verifies that a replayed packet causes no membership event. Skip that check if the
  // original packet never arrived. Also skip it if events are batched, because any packet may then flush
  // earlier events.
  if (options_.mode.options.event_interval > duration{0} || !std::exchange(packet.was_delivered, true))
    arrival_kind = invariant_checker::arrival::first;
  add_to_trace(static_cast<std::uint64_t>(now_.time_since_epoch().count()) ^
               static_cast<std::uint64_t>(packet.from) << 40 ^ static_cast<std::uint64_t>(to) << 20 ^
               packet.bytes);
  const auto from = address_of(nodes_[packet.from].address);
  if (to == recorded_node_) recorded_calls_.push_back({local_time(process), from, packet.content});
  invoke(
      to,
      [&](membership::swim& protocol, time_point now, membership::actions& actions) {
        protocol.receive(packet.content, from, now, actions);
      },
      arrival_kind);
  release_packet(slot);
}

}  // namespace troupe::simulator
