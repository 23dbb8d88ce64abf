#include "membership/swim/gossiper.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

/// The lowest delivery rate that `retransmit_limit` compensates for, so packet loss at most doubles the
/// limit. With heavier loss, a push-pull sync is cheaper than more retransmissions.
constexpr double min_delivery_rate = 0.5;
/// The maximum number of members with a queued update. If the queue is full, the update that would be sent
/// last is dropped and counted. The periodic push-pull sync repairs the loss.
constexpr std::size_t max_queued_broadcasts = 4096;

}  // namespace

int retransmit_limit(const options& settings, std::size_t live_count, double baseline_loss) {
  const double size_factor = std::max(1.0, std::log10(static_cast<double>(live_count) + 1));
  // `baseline_loss` is the measured loss rate of a round trip (a ping and its ack). An update travels only
  // one way, hence the square root.
  const double delivery_rate = std::sqrt(1 - baseline_loss);
  return static_cast<int>(
      std::ceil(settings.retransmit_multiplier * size_factor / std::max(delivery_rate, min_delivery_rate)));
}

gossiper::gossiper(const options& settings, time_point now)
    : broadcasts_(settings.max_packet_bytes - packet_overhead_bytes, max_queued_broadcasts),
      last_round_(now - settings.gossip_interval) {}

void gossiper::broadcast(update payload, broadcast_priority priority, const swim_context& context) {
  if (disabled_) return;
  broadcasts_.enqueue(
      std::move(payload), priority,
      retransmit_limit(context.settings, context.table.live_count(), context.probes.baseline_loss()));
  if (next_round_ == never)
    next_round_ = std::max(context.now, last_round_ + context.settings.gossip_interval);
}

/// Sends one packet to each of `gossip_fanout` random peers. Returns false if nothing was sent, because there
/// were no updates for those peers or the byte budget is exhausted.
bool gossiper::send_to_random_peers(const swim_context& context) {
  bool sent_any = false;
  for (const auto node : context.pick_live(static_cast<std::size_t>(context.settings.gossip_fanout))) {
    if (bytes_left_ < packet_overhead_bytes) break;
    const auto& peer = *context.table.find(node);
    packet gossip = context.make_packet(packet_kind::gossip);
    context.add_updates(gossip, peer.id, std::min(context.settings.max_packet_bytes, bytes_left_));
    if (gossip.updates.empty()) continue;
    bytes_left_ -= std::min(bytes_left_, size_bound(gossip));
    context.send(peer.attributes->address, std::move(gossip));
    sent_any = true;
  }
  return sent_any;
}

void gossiper::send_round(const swim_context& context) {
  if (context.now >= next_refill_) {
    bytes_left_ = context.settings.max_gossip_bytes;
    next_refill_ = context.now + context.settings.gossip_interval;
  }
  last_round_ = context.now;
  // Drop the queued updates if no peer is live. Otherwise, when this node rejoins the cluster, it would
  // spread outdated reports that members have died.
  if (context.table.live_count() == (context.table.is_running() ? 1u : 0u)) broadcasts_.clear();
  // During a burst, the queued updates do not fit into one packet. Keep sending until this round's byte limit
  // is reached, so that each urgent update still goes to `gossip_fanout` peers in this round.
  const auto fanout =
      std::min(static_cast<std::size_t>(context.settings.gossip_fanout), context.table.live_count() - 1);
  while (send_to_random_peers(context) && broadcasts_.bytes() > context.settings.max_packet_bytes &&
         broadcasts_.has_count_below(static_cast<int>(fanout)))
    continue;
  next_round_ = broadcasts_.empty() ? never : context.now + context.settings.gossip_interval;
}

void gossiper::tick(const swim_context& context) {
  if (context.now >= next_round_) send_round(context);
}

void gossiper::disable() {
  disabled_ = true;
  broadcasts_.clear();
  next_round_ = never;
}

}  // namespace troupe::membership
