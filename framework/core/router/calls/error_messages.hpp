// Error messages for failed calls. Each message states in full sentences what happened, what is known about
// the replicas, and what to do. The individual attempts are not included, because `call_error` lists them
// separately.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "router/calls/call_state.hpp"
#include "router/calls/node_table.hpp"
#include "router/calls/service_table.hpp"

namespace troupe::router {

/// A failing call and the router state that is needed to describe the failure.
struct failure_view {
  const call_state& call;
  const service_table& services;
  const node_table& nodes;
  time_point now;

  const service_state& service() const { return services[call.spec.service]; }
};

// Errors for calls that reached no replica.

/// Returns the error for a call whose service no known node serves. Also used if the call requires one
/// specific node, and that node is unknown or does not serve the service.
error no_replicas_error(const failure_view& view);
/// Returns an error if the call has replicas, but its `schema_filter` accepts none of them.
std::optional<error> no_reader_error(const failure_view& view);
error unreachable_error(const failure_view& view);
error congested_error(const failure_view& view);
error throttled_error(const failure_view& view);
error too_many_calls_error(std::uint32_t in_flight);

// Calls that timed out or were cancelled.

error deadline_exceeded_error(const failure_view& view);
/// Returns the error for a call whose replicas were all starting, restarting or draining until its deadline.
/// REQUIRES: the call has at least one attempt.
error still_unavailable_error(const failure_view& view);
error cancelled_error(const failure_view& view);

/// Returns the error for a call that the router did not retry. `last` is the call's final, failed attempt.
error stop_error(const failure_view& view, const attempt_record& last, retry::stop_reason reason);

}  // namespace troupe::router
