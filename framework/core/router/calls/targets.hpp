// Finds the replica for a call's next attempt, according to the call's target (`retry::target_kind`).
//
// One rule decides whether a call waits for a connection: it waits while a replica that it would prefer to
// the connected ones is being dialed for the first time, for at most `options::connect_wait_timeout` and a
// tenth of its timeout. Connections come up one by one, so without this rule the first replica to connect
// would get every early call, whatever its key or version.
#pragma once

#include <optional>

#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "balancing/replica_set.hpp"
#include "router/calls/call.hpp"
#include "router/calls/call_state.hpp"
#include "router/calls/peer_manager.hpp"
#include "router/calls/service_state.hpp"

namespace troupe::router {

retry::target_kind target_of(const call_spec& spec, const service_state& service);

struct route {
  std::optional<balancing::picked_replica> replica;  // empty if the call must wait
  /// If the call waits for one particular connection, the time at which to route it again.
  time_point wait_until = never;
  bool awaits_answer = false;  // the wait is for a roll call, and not for a connection
};

/// `reuse` decides whether the call may use a replica again. May append a `dial` action to `out`.
route find_route(const call_state& call, balancing::pick_args::reuse_policy reuse, service_state& service,
                 peer_manager& peers, random_source& random, time_point now, actions& out);

}  // namespace troupe::router
