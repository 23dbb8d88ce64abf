// How long an attempt may go without an answer before a second one is thought of: longer than is usual for
// the method, and soon enough that the second still has time.
#pragma once

#include <troupe/base/time.hpp>
#include <troupe/router/core/options.hpp>

#include "router/core/call_state.hpp"
#include "router/core/service_state.hpp"

namespace troupe::router {

/// After how long an attempt that began at `since` has stalled: clamp(stall_hedge_p99_multiplier * p99,
/// min_stall_hedge_delay, a third of what remains), default_stall_hedge_delay in place of the first where no
/// round trip was measured; at least a tick of the timer wheel.
duration stall_after(const options& settings, const call_state& call, const service_state& service,
                     time_point since);

/// Whether an attempt that has stalled is probably long work: its replica has told of itself within `lately`,
/// and others get their answers there sooner than that. A second execution would take as long, and cost as
/// much; it is for later, once a third of the call's time is over. REQUIRES: one of the call's attempts is
/// under way.
bool is_long_work(const call_state& call, const service_state& service, duration lately, time_point now);

/// Whether an attempt that timed out counts as a failure of its replica. It does if it had twice the method's
/// p99, and twice the time that the replica's queue takes. An overloaded replica is not a faulty one.
bool had_enough_time(const call_state& call, std::size_t attempt, const service_state& service,
                     time_point now);

/// When to look at an attempt that begins now and is the call's only one.
struct first_look {
  time_point at = never;      // never: no second attempt may run beside this one, as the method declares
  bool is_for_hedge = false;  // for a hedge, after the method's p95; else it has stalled by then
};
first_look first_look_at(const options& settings, const call_state& call, const service_state& service,
                         time_point now);

}  // namespace troupe::router
