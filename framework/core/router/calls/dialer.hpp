// Connection establishment with reconnect backoff. This class requests one connection to each node that is
// needed, and requests it again with exponential backoff if it breaks.
//
// It only emits `dial` actions and tracks each node's `link_state`. The code that performs the actions
// reports whether they succeeded.
#pragma once

#include <cstdint>
#include <string_view>

#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "router/calls/call.hpp"
#include "router/calls/node_table.hpp"
#include "router/calls/service_table.hpp"

namespace troupe::router {

class dialer {
 public:
  /// All arguments must outlive this object.
  dialer(node_table& nodes, const service_table& services, random_source& random)
      : nodes_(nodes), services_(services), random_(random) {}

  /// Returns true if a connection to the node is needed: it hosts a replica that this router balances calls
  /// over, or a recent call had to go to this particular node.
  bool is_needed(const node_state& node, time_point now) const;
  /// Requests a connection to the node, unless one is already up, being dialed, or waiting for its reconnect
  /// backoff.
  void ensure_connected(node_state& node, actions& out);

  void on_connected(node_state& node, time_point now);
  /// Records that the connection broke or could not be established. Schedules a reconnect if the node is
  /// still needed.
  void on_disconnected(node_state& node, std::string_view reason, time_point now);
  /// Marks the link as idle and cancels a pending redial. Closing the connection then counts as no failure.
  void retire(node_state& node);

  /// Returns true if any connection is being established.
  bool is_dialing() const { return dialing_count_ > 0; }

  /// Redials the nodes whose backoff has elapsed.
  void tick(time_point now, actions& out);
  time_point next_deadline() const { return next_dial_; }

 private:
  void set_link(node_state& node, link_state state);

  node_table& nodes_;
  const service_table& services_;
  random_source& random_;
  std::uint32_t dialing_count_ = 0;  // number of connections being established
  time_point next_dial_ = never;
};

}  // namespace troupe::router
