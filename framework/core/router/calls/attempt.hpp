// Per-attempt bookkeeping. These functions pick a replica for an attempt and report the attempt's start and
// outcome to the service's load-balancing statistics, client-side throttle and hedging limiter.
// `router_core` decides whether another attempt follows.
#pragma once

#include <cstddef>
#include <optional>

#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "balancing/replica_set.hpp"
#include "router/calls/call.hpp"
#include "router/calls/call_state.hpp"
#include "router/calls/service_state.hpp"

namespace troupe::router {

/// Picks the replica for the call's next attempt, using the service's load-balancing policy. Returns
/// `nullopt` if no replica is reachable, or if `reuse` is `no` and the call has already tried every reachable
/// replica.
std::optional<balancing::picked_replica> pick_replica(const call_state& call,
                                                      balancing::pick_args::reuse_policy reuse,
                                                      service_state& service, random_source& random,
                                                      time_point now);

/// Records the start of an attempt on the `picked` replica. Returns the attempt's index within the call.
std::size_t begin_attempt(call_state& call, const balancing::picked_replica& picked, service_state& service,
                          time_point now);

/// Records the end of an attempt. `load` is the load report from the replica's response, or null if there was
/// none.
void end_attempt(call_state& call, std::size_t attempt, balancing::outcome outcome,
                 const rpc::load_report* load, service_state& service, time_point now);

/// Counts the end of the attempt's stream for the replica's health, if its handler or its reader has ended
/// it.
void end_stream(const call_state& call, std::size_t attempt, const attempt_response& ending,
                service_state& service, time_point now);

/// Records whether a response shows that the replica is overloaded, so that the router can throttle new calls
/// and stop hedging.
void record_overload(const call_state& call, std::size_t attempt, const attempt_response& response,
                     service_state& service, time_point now);

/// Returns true if the replica that the attempt was sent to still exists. A removed replica's index can be
/// reused, so this compares the generation counter of that index with its value when the replica was picked.
inline bool is_replica_present(const attempt_state& attempt, const service_state& service) {
  return service.replicas.generation_of(attempt.picked.replica) == attempt.picked.generation;
}

/// Classifies a response for the replica's health statistics. An error that the application returns on
/// purpose, such as NOT_FOUND, does not count as a failure of the replica.
balancing::outcome classify_response(const attempt_response& response);

/// Returns the group of replicas that the call is assigned to. REQUIRES: `split.is_active()`.
std::uint32_t version_group_of(const call_state& call, const traffic_split& split);

/// Returns true if the replica rejected the attempt because the caller has exceeded its rate limit.
inline bool is_rate_limited(const attempt_record& record) { return record.retry_after > duration::zero(); }
/// Returns true if the replica has rejected the request itself, so that no other replica may execute it.
inline bool is_denial(const attempt_record& record) { return record.is_final && !is_rate_limited(record); }

}  // namespace troupe::router
