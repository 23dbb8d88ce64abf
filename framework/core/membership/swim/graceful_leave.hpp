// Graceful leave: a departing node announces that it has left, and repeats the announcement until enough
// peers have acknowledged it or a timeout expires.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "membership/swim/message.hpp"

namespace troupe::membership {

struct swim_context;

class graceful_leave {
 public:
  /// The maximum time to wait for acknowledgements.
  static constexpr duration leave_timeout = 2s;

  /// Announces the leave to `options::leave_fanout` peers. REQUIRES: this node is in state `left`.
  void begin(const swim_context& context);
  void receive_ack(const packet& ack, const swim_context& context);
  /// Handles any packet other than an ack while this node is leaving. If the packet shows that a peer has
  /// also left, this node stops waiting for that peer's ack, so that a whole cluster can shut down quickly.
  void receive_packet(const packet& incoming, const endpoint& reply_to, const swim_context& context);
  void tick(const swim_context& context);
  /// Returns true if this node no longer waits for peers to acknowledge that it is leaving.
  bool is_done() const { return next_retry_ == never; }
  time_point next_deadline() const { return next_retry_; }

 private:
  void send_announcements(const swim_context& context);
  void gossip_leave(const swim_context& context) const;
  void stop_waiting_for_departed(const packet& incoming, const swim_context& context);
  std::ptrdiff_t unacked_ping_count(node_id node) const;
  std::size_t required_acks(const swim_context& context) const;

  std::map<std::uint64_t, node_id> unacked_pings_;  // the target of each ping, by sequence number
  std::set<node_id> acknowledged_;                  // peers that have acknowledged the leave
  std::set<node_id> departed_peers_;                // peers that died or left while this node was leaving
  time_point deadline_ = never;
  time_point next_retry_ = never;
};

}  // namespace troupe::membership
