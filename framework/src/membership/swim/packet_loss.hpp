// Packet loss detection: marks a peer as degraded if several members independently measure loss to it.
//
// Without this, a peer behind a lossy link flaps between suspect and alive (Consul issue #5928). Such a peer
// should stay in the cluster but receive less traffic.
//
// In a cluster of N nodes, a node probes a given peer only once every N probe intervals, which is too rare to
// measure loss. So if a direct ping is lost but the peer proves to be alive, the node pings it twice per
// interval for a while. The node lists the peers with high loss in the attributes that it gossips about
// itself. That list spreads like any other attribute and costs nothing while it is empty. Every member
// considers a peer degraded once `options::degraded_observers` live members list it.
//
// A peer is listed only if its loss is well above the node's usual loss to all peers. Otherwise, network-wide
// loss would change every list constantly, and those updates would leave no room in the packets for news
// about departing members and the services that members host.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe::membership {

/// Measures the packet loss from this node to at most `max_lossy_peers` peers at a time.
class loss_meter {
 public:
  explicit loss_meter(int threshold_percent) : threshold_percent_(threshold_percent) {}

  /// Starts measuring the packet loss to `node`, unless the maximum number of peers is already being
  /// measured.
  void watch(node_id node, time_point now);
  void forget(node_id node);
  void clear() { watched_.clear(); }

  /// Returns the time at which the next ping is due, or `never` if no peer is being measured.
  time_point next_deadline() const;
  /// Returns one peer that is due for a ping and schedules its next ping `period` from now. Returns an empty
  /// id if no peer is due.
  node_id take_due_peer(time_point now, duration period);
  /// Records the result of a ping to `node`. `baseline_loss` is the fraction of this node's recent successful
  /// probes, to any peer, whose first ping was lost. Stops measuring `node` if its loss turns out to be
  /// normal.
  void record_ping(node_id node, bool acked, double baseline_loss);

  /// Returns the peers with high packet loss, in ascending order, judged by each peer's last `max_samples`
  /// pings. A peer's loss is tolerated up to twice this node's overall loss rate. The peer becomes lossy when
  /// it has lost `min_excess_losses` more pings than that and its loss reaches `threshold_percent`. It
  /// recovers when its loss falls to the tolerated rate or to half the threshold.
  std::vector<node_id> lossy_peers() const;

 private:
  static constexpr int min_excess_losses = 4;
  static constexpr int min_samples = 8;
  static constexpr int max_samples = 16;

  struct peer_state {
    time_point next_ping;
    std::uint32_t loss_bits = 0;  // one bit per ping, set if it was lost; bit 0 is the newest
    int samples = 0;
    bool is_lossy = false;
  };
  int threshold_percent_;
  std::map<node_id, peer_state> watched_;
};

/// An inverted index of the members' loss reports: for each peer, the members that list it as lossy.
class loss_reports {
 public:
  /// Records that `reporter` now sees packet loss to `new_peers` instead of `old_peers`. Both lists must be
  /// sorted. Returns the peers that were added or removed.
  std::vector<node_id> replace(node_id reporter, const std::vector<node_id>& old_peers,
                               const std::vector<node_id>& new_peers);
  /// Returns the members that report packet loss to `node`, in ascending order.
  const std::vector<node_id>& reporters_of(node_id node) const;

 private:
  std::map<node_id, std::vector<node_id>> reporters_;
  std::vector<node_id> no_reporters_;
};

}  // namespace troupe::membership
