// The inputs and outputs of the router's state machine: the description of a call, the response to an
// attempt, and the actions that the router returns. The state machine does no I/O, so its owner performs the
// actions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/method_traits.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>
#include <troupe/trace_context.hpp>

#include "base/rpc/attempt_outcome.hpp"
#include "base/rpc/call_cost.hpp"
#include "base/rpc/load_report.hpp"
#include "base/rpc/traffic_policy.hpp"
#include "router/calls/schema_filter.hpp"

namespace troupe::router {

/// Identifies a service by its index in the router's table of services. The indices are consecutive from 0.
using service_ref = std::uint32_t;

/// The user data in the record of a call. See `RecentCall` in admin.capnp.
struct call_subject {
  std::string actor_key, user;
};

/// Reads a `call_subject` from a request on demand, because most calls are not recorded.
class subject_source {
 public:
  virtual call_subject read_subject() = 0;

 protected:
  ~subject_source() = default;
};

/// Everything about a call except its message. The stub fills it in, the router's actor completes it, and the
/// state machine routes by it. The strings must outlive the call.
struct call_spec {
  service_ref service = 0;  // set by the router's actor
  method_id method;
  /// The method's settings, such as timeout and idempotency, with the overrides of the traffic policy and of
  /// the caller applied.
  rpc::method_traits traits;

  rpc::code_set retry_on = rpc::default_retry_codes;
  std::uint32_t max_attempts = 0;  // 0 selects the option `retry.max_attempts`
  float cost = rpc::no_cost;
  rpc::trace_context trace;             // the parent trace and span; if unset, the call starts a new trace
  std::uint64_t local_parent_span = 0;  // see `recent_call::local_parent_span`
  /// The deadline of the handler that makes the call. Submitting the call starts the timeout in `traits`, and
  /// lowers this accordingly.
  time_point deadline = never;
  std::optional<std::uint64_t> affinity;  // hash of the affinity key
  node_id pinned_node;                    // the only node that may execute the call; 0 allows any replica
  std::string_view service_name{}, method_name{};
  const detail::schema_filter* readers = nullptr;  // if set, it must outlive the call
  std::string_view policy{};         // the interface's load-balancing policy, if it declares one
  time_point chain_started = never;  // when the outermost upstream call started, if there is one
  bool is_reentrant = false;  // the target service is waiting for this call, and should admit it anyway
  /// False for Troupe's own background calls, which would displace the application's calls in the metrics and
  /// in the log of recent calls.
  bool is_recorded = true;

  // Set by the router's actor.
  double shedding_priority = 1;   // in [0, 1]; calls with a lower value are shed first
  std::size_t bytes = 0;          // the size of the request
  std::string_view resumption{};  // describes the stream that this call resumes, if any
  /// If this call is made while handling another call, a hash that identifies the client that started the
  /// chain of calls. Client-side throttling treats each such client separately.
  std::uint64_t origin = 0;
  subject_source* request = nullptr;  // if set, it must outlive the call

  call_subject subject() const { return request != nullptr ? request->read_subject() : call_subject{}; }
};

/// One attempt in a call's history, as shown in errors and by `troupe explain`.
struct attempt_record {
  node_id node;
  double score = 0;  // the replica's score when it was picked; lower is better
  time_point started{};
  time_point ended{};  // equal to `started` while the attempt is in flight
  rpc::attempt_outcome outcome = rpc::attempt_outcome::never_sent;  // equal to `lost` until the attempt ends
  troupe::code code = troupe::code::ok;
  std::string note;           // the failure detail, such as "overloaded"; empty on success
  duration retry_after{0};    // positive if the replica's rate limit rejected the attempt
  bool is_final = false;      // the replica has forbidden a retry
  bool is_discarded = false;  // the handler's error did not become the result, because the call went on
};

/// Send the call's request to node `to`, with the request's header updated for this attempt.
struct send_attempt {
  call_id call;
  attempt_id attempt;
  node_id to;
  std::uint8_t number = 1;  // counts from 1; skips attempts that a busy replica handed back
  duration remaining{0};    // time until the deadline; always positive
  /// The replica returns the request unexecuted (a redirect) if it already has this many requests queued or
  /// running. 0 disables redirects.
  std::uint32_t redirect_threshold = 0;
  std::uint32_t lost_attempts = 0;  // the earlier attempts that ended with an unknown outcome
};
/// Notify node `to` that the attempt's response is no longer needed.
struct cancel_attempt {
  attempt_id attempt;
  node_id to;
};
/// Complete the call with a response or an error. Its attempts stay readable until the next call begins.
struct finish {
  call_id call;
  attempt_id winner;  // the attempt whose response is the result; 0 if the call ended with `failure`
  error failure;
  rpc::retry_advice advice = rpc::retry_advice::may_retry;  // whether the caller may retry a failed call
};
/// Connect to node `to`, and report to the router whether that succeeded.
struct dial {
  node_id to;
};
/// Close the connection to node `to`. It is no longer needed and has no attempts in flight.
struct disconnect {
  node_id to;
};
/// Query node `to` for the service's load, and pass the response to the router. A lost probe is harmless.
struct probe {
  node_id to;
  service_ref service = 0;
  std::uint16_t method = 0;  // see `wire::load_query`
};
/// Make node `to` send any frame, to show that it is alive.
struct ping {
  node_id to;
};
using action = std::variant<send_attempt, cancel_attempt, finish, dial, disconnect, probe, ping>;
using actions = std::vector<action>;

/// A replica's response to one attempt.
struct attempt_response {
  /// Not `never_sent`.
  rpc::attempt_outcome outcome = rpc::attempt_outcome::responded;
  troupe::code code = troupe::code::ok;  // the handler's status, or the status of the rejection
  std::string_view message;              // the handler's error message, or the reason for a rejection
  const rpc::load_report* load = nullptr;
  rpc::retry_advice advice = rpc::retry_advice::may_retry;  // set by a rejection
  node_id from{};             // the responding node, which must be the attempt's node; 0 disables that check
  node_id owner{};            // if the wrong node got a virtual actor's call, the node that owns the actor
  duration retry_after{0};    // positive if the replica's rate limit rejected the attempt
  bool opens_stream = false;  // if true, `router_core::on_stream_end` must report the call's final status
  bool is_final = false;      // the replica has forbidden a retry
  std::optional<std::uint32_t> stream_items{};  // see `balancing::attempt_result`
};

}  // namespace troupe::router
