// Hedging: decides whether a call gets another attempt while an earlier one is still in flight.
//
// A hedge is sent for a call that is slower than usual. A backup is sent if the attempts have stalled, or if
// their node has stopped responding. hedge_delay.hpp has the delays, and call_manager sends the attempts.
#pragma once

#include <optional>

#include <troupe/base/ids.hpp>
#include <troupe/base/random.hpp>
#include <troupe/base/time.hpp>
#include <troupe/router/core/options.hpp>

#include "balancing/replica_set.hpp"
#include "router/core/call_state.hpp"
#include "router/core/node_table.hpp"
#include "router/core/service_state.hpp"

namespace troupe::router {

struct parallel_attempt {
  std::optional<balancing::picked_replica> replica;  // already paid for; none: no attempt now
  bool budget_exhausted = false;                     // a replica was available, but the retry budget refused
};

/// Sets `call.wake` to the next check: a backup that stalls gets a backup too, and one that finds no replica
/// or no budget is tried again.
parallel_attempt plan_backup(const options& settings, call_state& call, service_state& service,
                             const node_table& nodes, random_source& random, time_point now);

/// Call this at most once for a call. Sets `call.wake` to the time at which the call counts as stalled.
/// REQUIRES: an attempt is in flight.
parallel_attempt plan_hedge(const options& settings, call_state& call, service_state& service,
                            random_source& random, time_point now);

/// Whether the call may run twice at once, has an attempt in flight on `node`, and has none on another node
/// that still responds.
bool needs_backup(const call_state& call, node_id node, const node_table& nodes);

}  // namespace troupe::router
