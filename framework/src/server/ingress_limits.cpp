// The part of ingress that enforces per-peer limits on links (peer_table.hpp, peer_budget.hpp).
#include <memory>
#include <utility>

#include "server/ingress.hpp"
#include "wire/control_frame_builder.hpp"
#include "wire/control_frames.hpp"

namespace troupe::server {

result<std::shared_ptr<peer_budget>> ingress::add_peer(inbound& peer, node_id node) {
  auto name = peer_table::name_of(peer.connection->named(), node, peer.from);
  auto budget = peers_.add_link(name, peer.from);
  if (!budget) return budget;
  peer.limits.partial = &peers_.partial_messages_of(name);
  peer.limits.name = std::move(name);
  peer.limits.buffers = memory_charge(*budget, memory_use::buffers, peer_table::link_overhead);
  peer.limits.unsent = memory_charge(*budget, memory_use::responses);
  return budget;
}

void ingress::on_output_held(net::connection& which, std::size_t bytes) {
  connections_.at(which.tag).limits.unsent.set(bytes);
}

void ingress::on_congestion(net::connection& which, congestion) {
  apply_backpressure(connections_.at(which.tag));
}

void ingress::set_partial_bytes(inbound& peer, std::size_t bytes) {
  const auto before = std::exchange(peer.unfinished, bytes);
  partial_.update(peer.connection->tag, before, bytes);
  if (peer.limits.partial != nullptr) peer.limits.partial->update(peer.connection->tag, before, bytes);
  peer.limits.buffers.set(peer_table::link_overhead + bytes);
}

bool ingress::waits_for_other_link(const inbound& peer) const {
  if (peer.unfinished == 0 || peer.who.node == nullptr) return false;
  const partial_messages::entry link{peer.unfinished, peer.connection->tag};
  return peer.limits.partial->must_wait(link, peer.who.node->budget->partial_bytes_max()) ||
         partial_.must_wait(link, options_.max_request_bytes);
}

void ingress::close_blocking_link() {
  constexpr std::uint64_t progress_min = 4u << 20;
  const auto blocking_link = [this]() -> link_progress {
    const auto largest = partial_.largest();
    if (partial_.bytes() - largest.bytes <= options_.max_request_bytes) return {};
    return {largest.link, connections_.at(largest.link).connection->received_bytes()};
  };
  if (const auto current = blocking_link();
      current.link != 0 && current.link == blocking_.link &&
      current.received_bytes - blocking_.received_bytes < progress_min) {
    const auto& peer = connections_.at(current.link);
    complain_("closed the link from " + to_string(peer.from) +
              ": it sent a large message at less than 4 MiB/s while other links waited for its memory; raise "
              "server.max_request_bytes to receive more messages at once");
    peer.connection->close("other links waited for its partial message");
  }
  blocking_ = blocking_link();
}

void ingress::apply_backpressure(inbound& peer) {
  if (!peer.limits.waits_for_budget && peer.who.node != nullptr &&
      (!peer.who.node->budget->may_read() || waits_for_other_link(peer))) {
    peer.limits.waits_for_budget = true;
    dispatcher_.when_readable(peer.who.node->budget, [this, number = peer.connection->tag] {
      const auto found = connections_.find(number);
      if (found == connections_.end()) return;
      found->second.limits.waits_for_budget = false;
      if (waits_for_other_link(found->second)) return apply_backpressure(found->second);
      // It reads at least once, even if the budget is full again: otherwise pings and cancels could starve.
      update_reading(found->second);
    });
  }
  update_reading(peer);
}

void ingress::keep_waiting_links_alive(time_point now) {
  if (now < next_keep_alive_) return;
  next_keep_alive_ = now + 200ms;
  wire::control_frame_builder pong(wire::pong{});
  for (auto& [number, peer] : connections_) {
    if (!peer.limits.waits_for_budget || peer.connection->queued_bytes() > 0) continue;
    peer.limits.sent_bytes += wire::frame_bytes(pong);  // it does not show that the peer reads
    peer.connection->send(pong, net::connection::when_full::append);
  }
}

void ingress::update_reading(inbound& peer) {
  const bool pause = peer.limits.waits_for_budget || peer.connection->congested();
  if (pause)
    peer.connection->pause_reading();
  else if (peer.limits.paused)  // an injected fault may have paused it, too
    peer.connection->resume_reading();
  peer.limits.paused = pause;
}

bool ingress::check_write_timeout(inbound& peer, time_point now) const {
  const auto& link = *peer.connection;
  auto& limits = peer.limits;
  const bool progressed = std::exchange(limits.sent_bytes, link.sent_bytes()) != link.sent_bytes();
  // The pings on a paused link are not read, so a slow download must not look like silence.
  // Neither must a wait for another link, which has its own timeout.
  if (limits.paused && (progressed || waits_for_other_link(peer))) peer.heard = now;
  if (link.queued_bytes() == 0)
    limits.blocked_since = never;
  else if (progressed || limits.blocked_since == never)
    limits.blocked_since = now;
  return limits.blocked_since != never && now - limits.blocked_since >= options_.write_timeout;
}

}  // namespace troupe::server
