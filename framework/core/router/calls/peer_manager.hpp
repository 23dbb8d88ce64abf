// Tracks the nodes that the router knows and the connections to them, similar to gRPC's subchannels. It
// applies membership and connection events to each service's replica set, and decides which nodes to connect
// to.
//
// This class does not touch calls. Its return values indicate when `router_core` has to react to an event.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "router/calls/call.hpp"
#include "router/calls/dialer.hpp"
#include "router/calls/node_table.hpp"
#include "router/calls/roll_call.hpp"
#include "router/calls/service_table.hpp"
#include "router/calls/subsetting.hpp"

namespace troupe::router {

class peer_manager {
 public:
  /// `zone` is the local node's zone. `services` and `random` must outlive this object.
  peer_manager(node_id self, std::string zone, service_table& services, random_source& random);
  peer_manager(const peer_manager&) = delete;
  peer_manager& operator=(const peer_manager&) = delete;

  // --- Membership and connection events ---------------------------------------------------------------

  enum class update_result : std::uint8_t {
    ignored,  // about an earlier run (epoch) of the node, or an unknown node leaving
    present,  // the node is in the cluster, so waiting calls may now be sent to it
    gone,     // the node has left; fail over its calls, then call `forget`
  };
  update_result on_node_changed(const node_view& view, time_point now, actions& out);
  /// Removes a node that has left. If its connection is still up, the node is removed when the connection
  /// closes.
  void forget(node_id id);

  /// Records that the connection to the node is established. Returns false if the node is unknown or was
  /// already connected.
  bool on_link_up(node_id id, time_point now);
  /// Records that the connection broke or could not be established. Returns true if it had been up, in which
  /// case its in-flight attempts are lost.
  bool on_link_down(node_id id, std::string_view reason, time_point now);
  /// Records whether the connection's send buffer is too full for new requests.
  void set_congested(node_id id, bool congested);
  void mark_responsive(node_id id);
  /// Marks the node as unresponsive. Returns false if the node is unknown, is the local node, or was already
  /// marked.
  bool mark_unresponsive(node_id id);

  // --- Queries ----------------------------------------------------------------------------------------

  const node_table& nodes() const { return nodes_; }
  /// Returns null if the node is unknown.
  node_state* find(node_id id) { return nodes_.find(id); }
  /// Returns null if the node is unknown or does not host the service.
  const node_state::replica* find_replica(node_id id, service_ref service) const;
  /// Returns the number of nodes, including this one, that could get its next call instead. The more there
  /// are, the less a late ping costs. That is the replica count of its smallest service in use, or the
  /// largest possible value if it has none. It is 1 if the node is suspected, owes the response to a roll
  /// call, or may have an attempt in flight.
  std::size_t count_equal_peers(node_id id) const;
  /// Returns true if a node other than `excluded` serves the service and is not draining.
  bool is_served_by_other(node_id excluded, std::string_view service) const;
  /// Returns true if the process that `node` identifies (by node ID and start timestamp) serves the service
  /// and is not draining.
  bool is_served_by(identity node, std::string_view service) const;
  /// Returns true if a stream may move from `source` to `target` to balance the load. `target` must serve the
  /// service, and the move must not change the share of a canary version.
  bool can_move_stream(node_id source, identity target, const call_spec& stream) const;
  /// Returns the number of nodes that serve the service and are not draining.
  std::uint32_t replica_count(std::string_view service) const;
  /// Returns those nodes, ordered by id. Fails with `unavailable` if there are none, and with
  /// `failed_precondition` if the service consists of virtual actors.
  result<std::vector<node_id>> broadcast_targets(std::string_view service) const;
  bool is_dialing() const { return dialer_.is_dialing(); }
  subsetting& subsets() { return subsets_; }
  roll_call& roll() { return roll_; }

  // --- Timers -----------------------------------------------------------------------------------------

  void tick(time_point now, actions& out);
  time_point next_deadline() const {
    return std::min({dialer_.next_deadline(), subsets_.next_deadline(), roll_.next_deadline()});
  }

 private:
  void update_replicas(node_state& node, const node_view& view, time_point now, actions& out);
  void remove_stale_replicas(node_state& node, const node_view& view, time_point now);
  void add_replica(node_state& node, service_ref ref, balancing::replica_info info, time_point now,
                   actions& out);
  void remove_replicas(node_state& node);

  const node_id self_;
  const std::string zone_;
  service_table& services_;
  node_table nodes_;
  dialer dialer_;
  subsetting subsets_;
  roll_call roll_;
};

}  // namespace troupe::router
