// Finds out which replicas have survived, as soon as one seems to be lost.
//
// Nodes fail in groups, such as a rack or a zone, and a dead replica looks idle, so it has a good score. If a
// connection breaks during a call, or a ping is late, the router therefore pings the other replicas of the
// affected services at once:
//
//   asked    The node has yet to respond. Retries and hedges wait instead of going to it.
//   silent   Its response is late. All calls prefer other replicas.
//
// Only a pong ends these states, because a node that receives nothing may still send. Neither makes a call
// leave the node; that takes a keepalive timeout, or a hedge.
#pragma once

#include <vector>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "router/calls/call.hpp"
#include "router/calls/call_state.hpp"
#include "router/calls/node_table.hpp"
#include "router/calls/service_table.hpp"

namespace troupe::router {

class roll_call {
 public:
  /// The arguments must outlive this object.
  roll_call(node_table& nodes, service_table& services) : nodes_(nodes), services_(services) {}

  /// Records a routine ping. If its response is late, the node's neighbors are asked.
  void on_keepalive_ping(node_state& node, time_point now);
  void on_pong(node_state& node, time_point now);
  /// Pings the call's node. Most stalls are only slow work, so its neighbors are asked only if it is late.
  void on_stall(const call_state& call, time_point now, actions& out);
  /// Pings the connected replicas of `service`, except those that have responded after `since`.
  void ask_replicas(service_ref service, time_point since, time_point now, actions& out);

  /// Marks the nodes whose response is late as silent.
  void tick(time_point now, actions& out);
  time_point next_deadline() const { return awaited_.empty() ? never : next_due_; }

 private:
  void await_answer(node_state& node, duration patience, time_point now);

  node_table& nodes_;
  service_table& services_;
  std::vector<node_id> awaited_;  // the nodes with an unanswered ping that is not late yet
  time_point next_due_ = never;
};

/// Returns when to pick again for a retry or hedge of `call`, or `never` if it may go to `picked` now.
time_point wait_for_answer(const call_state& call, const balancing::picked_replica& picked,
                           const service_state& service, const node_table& nodes, time_point now);

}  // namespace troupe::router
