// Request hedging: decides whether a call gets another attempt while an earlier one is still in flight.
//
// There are two kinds. A regular hedge is sent when a call exceeds the method's p95 latency. A stall hedge is
// sent when the call's attempts take several times the p99, or when their node becomes unresponsive.
// hedge_delay.hpp computes the delays, and `call_manager` sends the attempts.
#pragma once

#include <optional>

#include <troupe/ids.hpp>
#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "balancing/replica_set.hpp"
#include "router/calls/call_state.hpp"
#include "router/calls/node_table.hpp"
#include "router/calls/options.hpp"
#include "router/calls/service_state.hpp"

namespace troupe::router {

struct hedge_plan {
  /// The replica to send the hedged attempt to, or empty if none should be sent now. The retry budget has
  /// already been charged for the attempt.
  std::optional<balancing::picked_replica> replica;
  bool budget_exhausted = false;  // a replica was available, but the retry budget was empty
};

/// Decides whether to send another attempt for a call that seems stuck (a stall hedge). Sets `call.wake_at`
/// to the time of the next check, which hedges again if the new attempt gets stuck too, or if no replica or
/// no retry budget was available now.
hedge_plan plan_stall_hedge(const options& settings, call_state& call, service_state& service,
                            const node_table& nodes, random_source& random, time_point now);

/// Decides whether to hedge a call that has exceeded the method's p95 latency. Also sets the call's timer,
/// `call.wake_at`, to when the call will be presumed stuck if it still has no response. Call this function at
/// most once per RPC. REQUIRES: an attempt is in flight.
hedge_plan plan_hedge(const options& settings, call_state& call, service_state& service,
                      const node_table& nodes, random_source& random, time_point now);

/// Returns true if the call needs a hedged attempt because `node` has stopped responding. That is the case if
/// the call is safe to hedge, has an attempt in flight on `node`, and has none on any other responsive node.
bool needs_stall_hedge(const call_state& call, node_id node, const node_table& nodes);

}  // namespace troupe::router
