// Tail-based sampling of calls. Decides which finished calls are worth keeping for diagnostics, and copies
// them into `recent_calls`.
#pragma once

#include <cstddef>
#include <optional>

#include <troupe/ids.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "router/calls/call_state.hpp"
#include "router/calls/node_table.hpp"
#include "router/calls/recent_calls.hpp"
#include "router/calls/service_state.hpp"

namespace troupe::router {

/// Saves the breakdown of the picked replica's score in the attempt, for `troupe explain`. Computing it costs
/// as much as picking the replica, so it is skipped for a first attempt unless the call's trace is sampled.
void capture_score_terms(call_state& call, std::size_t attempt, service_state& service);

/// Returns why a call that has just finished should be kept in the log of recent calls, or `nullopt` if it
/// should not. `winner` is the attempt that produced the result. If `winner` is 0, `failure_code` is the
/// call's status.
std::optional<recent_call::reason> reason_to_record(const call_state& call, attempt_id winner,
                                                    code failure_code, const service_state& service,
                                                    time_point now);

/// Adds a call that has just finished to `recent`.
void record_call(recent_calls& recent, recent_call::reason reason, const call_state& call, attempt_id winner,
                 const error& failure, const service_state& service, const node_table& nodes, time_point now);

}  // namespace troupe::router
