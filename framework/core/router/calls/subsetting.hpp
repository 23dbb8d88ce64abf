// Connection subsetting. If a service has more replicas than `options::aperture`, this node connects only to
// a subset of them. The subsets spread the callers evenly over the replicas, and change little when a node
// joins or leaves (see balancing/aperture.hpp).
//
// Subsetting saves only connections. The replica set still contains every replica, because any of them may
// own an affinity key. A call may have to leave the subset: to reach its key's owner or a pinned node, or
// because no replica in the subset is reachable. It then gets a connection on demand, which is kept for a
// minute.
#pragma once

#include <cstdint>

#include <troupe/ids.hpp>
#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "balancing/aperture.hpp"
#include "base/deadline_set.hpp"
#include "router/calls/call.hpp"
#include "router/calls/dialer.hpp"
#include "router/calls/node_table.hpp"
#include "router/calls/service_table.hpp"

namespace troupe::router {

class subsetting {
 public:
  /// `self` is the local node. The other arguments must outlive this object.
  subsetting(node_id self, node_table& nodes, service_table& services, dialer& node_dialer,
             random_source& random)
      : self_(self), nodes_(nodes), services_(services), dialer_(node_dialer), random_(random) {}

  /// Handles the first call to the service by connecting to the subset of its replicas that this node will
  /// use. `tick` disconnects again once the service has not been used for 30 minutes.
  void activate(service_ref service, actions& out);
  /// Recomputes which of the service's replicas this node uses, after the replicas, their readiness, the
  /// subset size or the calling nodes have changed. Connects to the replicas that entered the subset. `tick`
  /// later disconnects from those that left it.
  void update_subset(service_ref ref, actions& out);
  /// These two schedule `update_subset` for every service: within 100 ms, or on the next `tick`.
  void schedule_update(time_point now);
  void update_on_next_tick() { alarms_.set(alarm::update, time_point{}); }

  /// Connects to the node even if this router does not normally use its replicas, and keeps the connection
  /// for at least a minute.
  void connect_on_demand(node_state& node, time_point now, actions& out);
  /// Connects to a few random replicas that implement `method`. This is the fallback if none of the replicas
  /// that this router normally connects to (its subset) is reachable. Returns true if any of these
  /// connections is being established.
  bool connect_outside_subset(service_ref ref, const called_method& method, time_point now, actions& out);

  /// Recomputes the subsets if that is due, and closes idle connections that are no longer needed.
  void tick(time_point now, actions& out);
  time_point next_deadline() const { return alarms_.next(); }

 private:
  enum class alarm { update, deactivate, disconnect, count };

  void deactivate_unused(time_point now);
  void disconnect_unneeded(time_point now, actions& out);
  balancing::router_position rank_among_callers(service_ref service) const;

  const node_id self_;
  node_table& nodes_;
  service_table& services_;
  dialer& dialer_;
  random_source& random_;
  std::uint32_t subsetted_services_ = 0;  // services of which this node uses only some replicas
  deadline_set<alarm> alarms_;
};

}  // namespace troupe::router
