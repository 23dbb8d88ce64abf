// TCP streams between simulated nodes, used for push-pull syncs and for fallback pings.
//
// Connecting takes one round trip. Messages queue on the sender's uplink. A paused process accepts
// connections, as its kernel would, but does not respond.
#include <utility>

#include "cluster.hpp"
#include "cluster_impl.hpp"

namespace troupe::simulator {

namespace {

constexpr double uplink_bytes_per_second = 125e6;  // 1 Gbit/s
/// A stream fails if connecting or waiting for a message takes longer than this.
constexpr duration stream_timeout = 5s;
/// The header bytes of the seven TCP segments that open and close a connection.
constexpr std::size_t connection_overhead_bytes = 7 * 60;
constexpr std::size_t segment_bytes = 1400;
constexpr std::size_t segment_overhead = 60;

}  // namespace

bool cluster::are_endpoints_up(const stream& connection) const {
  return nodes_[connection.from].is_up && nodes_[connection.from].generation == connection.from_generation &&
         nodes_[connection.to].is_up && nodes_[connection.to].generation == connection.to_generation;
}

void cluster::open_stream(std::uint32_t from, const endpoint& to, purpose use, identity ping_target) {
  std::uint32_t slot = 0;
  if (free_streams_.empty()) {
    slot = static_cast<std::uint32_t>(streams_.size());
    streams_.emplace_back();
  } else {
    slot = free_streams_.back();
    free_streams_.pop_back();
  }
  auto& connection = streams_[slot];
  const auto generation = connection.generation;
  connection = {};
  connection.generation = generation;
  connection.is_open = true;
  connection.use = use;
  connection.from = connection.to = from;
  connection.from_generation = connection.to_generation = nodes_[from].generation;
  connection.peer_address = to;
  connection.ping_target = ping_target;
  ++stats_.streams;
  stats_.stream_bytes += connection_overhead_bytes;
  nodes_[from].sent_bytes += connection_overhead_bytes;
  const auto target = node_at(to);
  const bool is_target_up = target != ~0u && nodes_[target].is_up;
  const auto outbound_delay =
      target == ~0u ? std::optional(options_.network.max_delay) : network_.stream_delay(from, target);
  const auto return_delay =
      target == ~0u ? std::optional(options_.network.max_delay) : network_.stream_delay(target, from);
  const bool blocked = nodes_[from].blocked_until > now_;
  if (blocked || !outbound_delay || !return_delay || *outbound_delay + *return_delay > stream_timeout)
    return queue_.push(now_ + stream_timeout, {sim_event::kind::stream_broken, from, slot, generation});
  if (!is_target_up)  // the remote kernel resets the connection immediately
    return queue_.push(now_ + *outbound_delay + *return_delay,
                       {sim_event::kind::stream_broken, from, slot, generation});
  connection.to = target;
  connection.to_generation = nodes_[target].generation;
  queue_.push(now_ + *outbound_delay + *return_delay,
              {sim_event::kind::stream_opened, from, slot, generation});
}

void cluster::on_stream_opened(std::uint32_t slot) {
  if (!are_endpoints_up(streams_[slot])) return end_stream(slot);
  membership::sync_message first_message;
  const auto from = streams_[slot].from;
  invoke(from, [&](membership::swim& protocol, time_point, membership::actions&) {
    auto& connection = streams_[slot];
    if (connection.use == purpose::ping)
      first_message = protocol.make_tcp_ping(connection.ping_target);
    else
      connection.client_session = protocol.begin_sync(connection.peer_address, first_message);
  });
  send_on_stream(slot, from, std::move(first_message));
}

void cluster::send_on_stream(std::uint32_t slot, std::uint32_t from, membership::sync_message message) {
  auto& connection = streams_[slot];
  const auto to = from == connection.from ? connection.to : connection.from;
  const auto payload_bytes = size_bound(message);
  const auto bytes = payload_bytes + (payload_bytes / segment_bytes + 1) * segment_overhead;
  stats_.stream_bytes += bytes;
  auto& sender = nodes_[from];
  sender.sent_bytes += bytes;
  sender.uplink_free_at = std::max(sender.uplink_free_at, now_) +
                          from_seconds(static_cast<double>(bytes) / uplink_bytes_per_second);
  connection.in_flight = std::move(message);
  const auto delay = network_.stream_delay(from, to);
  if (!delay || sender.uplink_free_at - now_ + *delay > stream_timeout)
    return queue_.push(now_ + stream_timeout,
                       {sim_event::kind::stream_broken, connection.from, slot, connection.generation});
  queue_.push(sender.uplink_free_at + *delay,
              {sim_event::kind::stream_message, to, slot, connection.generation});
}

void cluster::on_stream_message(std::uint32_t slot, std::uint32_t to) {
  if (!are_endpoints_up(streams_[slot])) return end_stream(slot);
  if (!is_stalled(nodes_[to])) return receive_on_stream(slot, to);
  // The message waits until the receiver resumes. If that takes too long, the sender times out.
  nodes_[to].stalled_streams.push_back(slot);
  if (std::max(nodes_[to].paused_until, nodes_[to].blocked_until) > now_ + stream_timeout)
    queue_.push(now_ + stream_timeout, {sim_event::kind::stream_broken, to, slot, streams_[slot].generation});
}

void cluster::receive_on_stream(std::uint32_t slot, std::uint32_t receiver) {
  if (!streams_[slot].is_open || !are_endpoints_up(streams_[slot])) {
    if (streams_[slot].is_open) end_stream(slot);
    return;
  }
  const auto message = std::exchange(streams_[slot].in_flight, {});
  add_to_trace(message.digest ^ message.updates.size() << 8 ^ receiver ^
               static_cast<std::uint64_t>(now_.time_since_epoch().count()));
  if (streams_[slot].use == purpose::ping && receiver == streams_[slot].from) {
    const auto ping_target = streams_[slot].ping_target;
    close_stream(slot);
    if (message.kind == membership::sync_kind::pong && message.from == ping_target)
      invoke(receiver, [&](membership::swim& protocol, time_point now, membership::actions& actions) {
        protocol.on_tcp_ping_ack(ping_target, now, actions);
      });
    return;
  }
  std::optional<membership::sync_message> reply;
  bool has_failed = false;
  invoke(receiver, [&](membership::swim& protocol, time_point now, membership::actions& actions) {
    auto& connection = streams_[slot];
    auto& session = receiver == connection.from ? connection.client_session : connection.server_session;
    if (!session) session = protocol.serve_sync();
    auto received = protocol.receive_sync(*session, message, now, actions);
    has_failed = !received;
    if (received) reply = std::move(*received);
  });
  if (!streams_[slot].is_open || !are_endpoints_up(streams_[slot])) {
    if (streams_[slot].is_open) end_stream(slot);
    return;
  }
  if (has_failed) return end_stream(slot);
  if (reply) return send_on_stream(slot, receiver, std::move(*reply));
  end_stream(slot);  // normal close: neither side has more to send
}

/// Closes the TCP stream, whether it completed or failed, and ends the sync session on each node.
void cluster::end_stream(std::uint32_t slot) {
  auto& connection = streams_[slot];
  const auto from = connection.from, to = connection.to;
  const bool is_client_up = nodes_[from].is_up && nodes_[from].generation == connection.from_generation;
  const bool is_server_up = nodes_[to].is_up && nodes_[to].generation == connection.to_generation;
  const auto use = connection.use;
  auto client_session = std::move(connection.client_session);
  auto server_session = std::move(connection.server_session);
  close_stream(slot);
  if (is_client_up && use == purpose::sync)
    invoke(from, [&](membership::swim& protocol, time_point, membership::actions&) {
      if (client_session)
        protocol.end_sync(*client_session);
      else
        protocol.sync_failed();
    });
  if (is_server_up && server_session)
    invoke(to, [&](membership::swim& protocol, time_point, membership::actions&) {
      protocol.end_sync(*server_session);
    });
}

void cluster::close_stream(std::uint32_t slot) {
  auto& connection = streams_[slot];
  connection.is_open = false;
  ++connection.generation;
  connection.client_session.reset();
  connection.server_session.reset();
  connection.in_flight = {};
  free_streams_.push_back(slot);
}

}  // namespace troupe::simulator
