// Request hedging: decides whether a call gets another attempt while an earlier one is still in flight.
//
// There are two kinds. A regular hedge is sent when a call exceeds the method's p95 latency. A stall hedge is
// sent when the call's attempts take several times the p99, or when their node becomes unresponsive.
// A delay must exceed the method's normal latency, yet leave the second attempt enough time to finish.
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

/// Returns how long an attempt that started at `since` may go without a response before it is presumed stuck
/// and hedged. The delay is `stall_hedge_p99_multiplier` times the method's p99 latency
/// (`default_stall_hedge_delay` if the p99 is unknown), and at least `min_stall_hedge_delay`. It is then
/// capped at a third of the time from `since` to the deadline, but the cap is never below the p99 or 1 ms.
/// Here and below, the percentiles grow with a call's stated cost if that is above the method's mean.
duration stall_delay(const options& settings, const call_state& call, const service_state& service,
                     time_point since);

/// Returns true if the call is probably expensive rather than stuck, so that a hedge would be just as slow.
/// That is the case if each replica that the call waits for has reported its load within the last
/// `threshold`, and responds to other calls faster than `threshold`. Always returns false once an attempt has
/// run for max(the method's p99 latency, (deadline - start of the attempt) / 3).
/// REQUIRES: an attempt is in flight.
bool is_slow_work(const call_state& call, const service_state& service, duration threshold, time_point now);

/// Returns true if an attempt that timed out counts as a failure of its replica. That requires the attempt to
/// have run for twice the method's p99 and twice the replica's queueing time, so that an overloaded replica
/// is not mistaken for a broken one.
bool had_enough_time(const call_state& call, std::size_t attempt, const service_state& service,
                     time_point now);

/// When the router should first consider hedging a call. It is computed when an attempt starts and no other
/// attempt of the call is in flight.
struct hedge_check {
  /// `never` for a long poll. A call that must not be hedged is checked too, because it can start a roll
  /// call.
  time_point time = never;
  /// True if `time` is when the attempt exceeds the method's p95 latency, and false if it is when the attempt
  /// is presumed stuck (see `stall_delay`).
  bool is_p95_hedge = false;
};
hedge_check first_hedge_check(const options& settings, const call_state& call, const service_state& service,
                              time_point now);

struct hedge_plan {
  /// The replica to send the hedged attempt to, or empty if none should be sent now. The retry budget has
  /// already been charged for the attempt, unless it replaces one on a lost node.
  std::optional<balancing::picked_replica> replica;
  bool budget_exhausted = false;  // a replica was available, but the retry budget was empty
  time_point wait_until = never;  // set if the replica has yet to respond to a roll call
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

/// Returns false if the call must keep waiting, however slow it is. A method without stall hedging still
/// fails over from unresponsive nodes, but that must not start its hedging.
bool may_hedge_stall(const call_state& call, const node_table& nodes);

/// Returns true if the call needs a hedged attempt because `node` has stopped responding. That is the case if
/// the call is safe to hedge, and has no attempt in flight on any other responsive node.
bool needs_stall_hedge(const call_state& call, node_id node, const node_table& nodes);

}  // namespace troupe::router
