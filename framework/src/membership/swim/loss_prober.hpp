// Packet loss measurement: after a packet to or from a peer is lost, pings that peer twice per probe interval
// to estimate its loss rate. See packet_loss.hpp for how the results are used.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>
#include <troupe/membership/swim/message.hpp>

#include "membership/swim/packet_loss.hpp"

namespace troupe::membership {

struct swim_context;

class loss_prober {
 public:
  /// A node reports a peer as lossy if this percentage of its pings to the peer is lost.
  static constexpr int loss_percent = 30;

  /// `percent` is the share of lost pings at which a peer is reported as lossy, normally `loss_percent`.
  explicit loss_prober(int percent) : meter_(percent) {}

  /// Starts measuring the packet loss to `node`, a live peer. Does nothing if enough members already report
  /// loss to that peer, or if this node's overall loss rate is unknown or too high to blame one peer.
  void watch(node_id node, const swim_context& context);
  /// Records expired pings as lost and sends the pings that are due. Returns true if any ping expired.
  bool tick(const swim_context& context);
  /// Records `ack` and returns true if it belongs to one of this prober's pings.
  bool receive_ack(const packet& ack, const swim_context& context);

  /// Stops measuring a member that is dead or has left.
  void forget(node_id node) { meter_.forget(node); }
  /// Discards all measurements. Called when the loss is caused by this node's own network.
  void forget_all() { meter_.clear(); }
  /// Discards the pings in flight without counting them as lost.
  void cancel_pings() { pings_.clear(); }

  /// Returns the peers with significant packet loss, in ascending order.
  std::vector<node_id> lossy_peers() const { return meter_.lossy_peers(); }
  time_point next_deadline() const;

 private:
  struct pending_ping {
    identity target;
    time_point deadline;
  };

  loss_meter meter_;
  std::map<std::uint64_t, pending_ping> pings_;  // keyed by sequence number
};

}  // namespace troupe::membership
