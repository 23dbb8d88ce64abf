#include "membership/swim/graceful_leave.hpp"

#include <algorithm>
#include <utility>

#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

/// A leaving node announces its departure with pings. It draws this many random members per ping and picks
/// the longest-running ones, because they are the most likely to stay and spread the announcement.
constexpr std::size_t candidates_per_ping = 3;
/// In addition to those pings, a leaving node sends gossip packets, which need no ack.
/// They go to at most this many live members, and to at most this many members that have just left.
constexpr std::size_t max_gossip_recipients = 64;
/// A peer that has not acknowledged this many pings has probably failed, and is not pinged again.
constexpr std::ptrdiff_t max_pings_per_peer = 3;

}  // namespace

void graceful_leave::begin(const swim_context& context) {
  deadline_ = context.now + leave_timeout;
  send_announcements(context);
  gossip_leave(context);
}

/// Notifies many members that this node has left, without waiting for acks, so that they will not wait for
/// this node when a whole cluster shuts down. The recipients are live members, which may be about to leave,
/// and members that just left, which may still be waiting for acks.
void graceful_leave::gossip_leave(const swim_context& context) const {
  const auto& members = context.table.members();
  std::vector<node_id> recipients;
  for (const auto& record : members)
    if (record.state == state::left && record.state_since + leave_timeout > context.now &&
        record.id.node != context.table.self_id() && recipients.size() < max_gossip_recipients)
      recipients.push_back(record.id.node);
  const auto is_not_yet_pinged = [&](const member_record& record) {
    return unacked_ping_count(record.id.node) == 0;
  };
  for (const auto node : members.pick_live(max_gossip_recipients, context.random, is_not_yet_pinged))
    recipients.push_back(node);
  for (const auto node : recipients) {
    const auto& peer = *context.table.find(node);
    packet gossip = context.make_packet(packet_kind::gossip);
    gossip.updates.push_back(context.table.to_update(context.table.self()));
    context.send_with_updates(peer.id, peer.attributes->address, std::move(gossip));
  }
}

/// Pings peers to announce that this node is leaving, one peer for each acknowledgment that is still needed.
/// The peers are drawn again on each retry, because earlier ones may have failed.
void graceful_leave::send_announcements(const swim_context& context) {
  next_retry_ = never;
  const auto required = required_acks(context);
  if (context.now >= deadline_ || acknowledged_.size() >= required) return;
  const auto missing = required - acknowledged_.size();
  auto targets = context.table.members().pick_live(
      missing * candidates_per_ping, context.random, [&](const member_record& record) {
        return unacked_ping_count(record.id.node) < max_pings_per_peer &&
               !acknowledged_.contains(record.id.node) && !departed_peers_.contains(record.id.node);
      });
  if (targets.empty()) return;
  std::sort(targets.begin(), targets.end(), [&](node_id lhs, node_id rhs) {
    return context.table.find(lhs)->id.epoch < context.table.find(rhs)->id.epoch;
  });
  targets.resize(std::min(targets.size(), missing));
  for (const auto node : targets) {
    const auto& peer = *context.table.find(node);
    packet ping = context.make_ping(peer.id);
    unacked_pings_[ping.sequence] = node;
    ping.updates.push_back(context.table.to_update(context.table.self()));
    context.send_with_updates(peer.id, peer.attributes->address, std::move(ping));
  }
  next_retry_ = std::min(context.now + context.settings.max_probe_timeout / 2, deadline_);
}

void graceful_leave::receive_ack(const packet& ack, const swim_context& context) {
  const auto found = unacked_pings_.find(ack.sequence);
  if (found == unacked_pings_.end() || found->second != ack.from.node) return;
  unacked_pings_.erase(found);
  stop_waiting_for_departed(ack, context);
  if (departed_peers_.contains(ack.from.node) || !acknowledged_.insert(ack.from.node).second) return;
  if (acknowledged_.size() >= required_acks(context)) next_retry_ = never;
}

std::ptrdiff_t graceful_leave::unacked_ping_count(node_id node) const {
  return std::ranges::count_if(unacked_pings_, [&](const auto& ping) { return ping.second == node; });
}

std::size_t graceful_leave::required_acks(const swim_context& context) const {
  return std::min(static_cast<std::size_t>(context.settings.leave_fanout),
                  context.table.live_count() - departed_peers_.size());
}

void graceful_leave::stop_waiting_for_departed(const packet& incoming, const swim_context& context) {
  for (const auto& member_update : incoming.updates) {
    const auto node = member_update.subject.node;
    const auto* const record = context.table.find(node);
    const bool has_departed = !is_live(member_update.state) && record != nullptr && is_live(record->state);
    if (has_departed && departed_peers_.insert(node).second && acknowledged_.size() >= required_acks(context))
      next_retry_ = never;
  }
}

void graceful_leave::receive_packet(const packet& incoming, const endpoint& reply_to,
                                    const swim_context& context) {
  stop_waiting_for_departed(incoming, context);
  if (incoming.kind != packet_kind::ping || !departed_peers_.contains(incoming.from.node)) return;
  packet ack = context.make_packet(packet_kind::ack, context.table.self_identity(), incoming.sequence);
  // The sender is leaving the cluster. Notify it that this node has left too, so that it announces its
  // departure to a member that is staying.
  ack.updates.push_back(context.table.to_update(context.table.self()));
  context.send(reply_to, std::move(ack));
}

void graceful_leave::tick(const swim_context& context) {
  if (context.now >= next_retry_) send_announcements(context);
}

}  // namespace troupe::membership
