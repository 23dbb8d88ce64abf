// Gossip dissemination: decides when queued updates are sent, and to which peers.
//
// While updates are queued, the gossiper sends them to `options::gossip_fanout` random peers once per
// `options::gossip_interval`, up to `options::max_gossip_bytes` per interval. After an idle interval, a new
// update is sent without delay. The queue (dissemination.hpp) decides which updates go into each packet.
//
// Source: SWIM, section 4.1 (infection-style dissemination). The byte budget is an addition to the paper.
#pragma once

#include <cstddef>

#include <troupe/time.hpp>

#include "membership/swim/dissemination.hpp"
#include "membership/swim/options.hpp"

namespace troupe::membership {

struct swim_context;

class gossiper {
 public:
  gossiper(const options& settings, time_point now);

  /// Queues an update and schedules a gossip round for one interval after the previous round, or for now if
  /// that time has passed.
  void broadcast(update payload, broadcast_priority priority, const swim_context& context);
  /// Gossips the queued updates to random peers immediately, up to the limit on bytes per gossip interval.
  void send_round(const swim_context& context);
  void tick(const swim_context& context);
  time_point next_deadline() const { return next_round_; }

  dissemination& broadcasts() { return broadcasts_; }
  const dissemination& broadcasts() const { return broadcasts_; }
  /// Stops gossiping: discards the queued updates and any that are added later. Called when another process
  /// has taken over this node's name.
  void disable();

 private:
  bool send_to_random_peers(const swim_context& context);

  dissemination broadcasts_;
  time_point last_round_;
  std::size_t bytes_left_ = 0;  // the byte budget until `next_refill_`
  time_point next_refill_ = time_point::min();
  bool disabled_ = false;
  time_point next_round_ = never;
};

/// Returns how many times to send an update in a cluster of `live_count` members. The limit grows with
/// `baseline_loss`, the fraction of this node's pings that get no ack, to make up for lost packets.
int retransmit_limit(const options& settings, std::size_t live_count, double baseline_loss);

}  // namespace troupe::membership
