// The state machine for all outgoing calls of a node. It starts attempts, retries and hedges them, and
// enforces deadlines.
//
// A call is either parked (waiting for a usable replica), in flight (one attempt, or more if it was hedged),
// or in backoff before a retry. Each call occupies one slot of a `call_slab` and has one timer in a
// `timer_wheel`, set to the earlier of its `wake_at` time and its deadline. Every call emits exactly one
// `finish` action, no later than its deadline.
//
// When a node or connection fails or recovers, this class finds the affected calls by scanning all calls.
// Such events are rare, whereas maintaining a list of calls per node would slow down every attempt.
//
// This class holds the state transitions. The decisions are free functions in targets.hpp, hedging.hpp
// and router/retry/retry_policy.hpp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/random.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "balancing/replica_set.hpp"
#include "base/rpc/load_report.hpp"
#include "router/calls/call.hpp"
#include "router/calls/call_slab.hpp"
#include "router/calls/call_state.hpp"
#include "router/calls/error_messages.hpp"
#include "router/calls/options.hpp"
#include "router/calls/peer_manager.hpp"
#include "router/calls/recent_calls.hpp"
#include "router/calls/service_table.hpp"
#include "router/calls/targets.hpp"
#include "router/calls/timer_wheel.hpp"

namespace troupe::router {

class call_manager {
 public:
  /// `settings`, `services`, `peers` and `random` must outlive this object.
  call_manager(const options& settings, service_table& services, peer_manager& peers, random_source& random,
               time_point now, std::size_t router_index = 0);
  call_manager(const call_manager&) = delete;
  call_manager& operator=(const call_manager&) = delete;

  // --- Calls (documented in router_core.hpp) ----------------------------------------------------------

  call_id begin(const call_spec& spec, time_point now, actions& out);
  void cancel(call_id id, time_point now, actions& out);
  bool on_response(attempt_id attempt, const attempt_response& response, time_point now, actions& out);
  void on_stream_end(attempt_id attempt, const attempt_response& ending, time_point now);
  void on_send_failed(attempt_id attempt, std::string_view reason, time_point now, actions& out);
  void on_request_too_large(attempt_id attempt, std::string_view reason, time_point now, actions& out);
  void on_probe_response(node_id node, service_ref service, const rpc::load_report& load, time_point now);

  // --- Node events ------------------------------------------------------------------------------------

  /// Returns true if a call that only `node` may execute is waiting for that node to become usable.
  bool has_parked_call_for(node_id node) const;
  /// Handles a node that may have become usable. If any call is waiting for a replica of one of the node's
  /// services, tries again to send all waiting (parked) calls.
  void restart_parked(node_id id, time_point now, actions& out);
  /// Handles a node that is unresponsive or has left. Immediately hedges the idempotent calls that have an
  /// attempt on it and none on a responsive node.
  void hedge_attempts_on(node_id node, time_point now, actions& out);
  /// Handles a broken connection by marking all attempts in flight on `node` as lost.
  void lose_attempts_on(node_id node, std::string_view reason, time_point now, actions& out);
  std::vector<attempt_id> attempts_on(node_id node) const;
  bool is_in_flight(attempt_id attempt, node_id node) const;
  bool is_repeatable(attempt_id attempt);
  void lose_attempt(attempt_id attempt, node_id node, std::string_view reason, time_point now, actions& out);

  // --- Timers -----------------------------------------------------------------------------------------

  void tick(time_point now, actions& out);
  time_point next_deadline() const { return wheel_.next_deadline(); }

  // --- Introspection ----------------------------------------------------------------------------------

  std::span<const attempt_record> history(call_id id) const;
  std::uint32_t calls_in_flight() const { return slab_.live_count(); }
  const recent_calls& recent() const { return recent_; }
  void open_tap(tap filter, time_point now) { recent_.open_tap(std::move(filter), now); }

  struct counters {
    std::uint64_t calls = 0, attempts = 0, failovers = 0, stall_hedges = 0, hedges = 0, throttled = 0,
                  failed = 0, budget_exhausted = 0, probes = 0, probe_responses = 0, redirects = 0,
                  misrouted_responses = 0;
  };
  const counters& stats() const { return counters_; }

 private:
  /// What a response says about its failed attempt, apart from the fields of `attempt_record`.
  struct replica_report {
    node_id owner{};            // the owner of the call's virtual actor, or 0 if it is unknown
    bool is_abandoned = false;  // see `retry::facts`
  };

  // --- Starting attempts ------------------------------------------------------------------------------
  /// Starts an attempt on any eligible replica. If no replica is eligible, parks the call until one is.
  void start(call_state& call, time_point now, actions& out);
  void follow(call_state& call, const route& found, time_point now, actions& out);
  void launch(call_state& call, const balancing::picked_replica& picked, time_point now, actions& out);
  /// Makes the call wait for a usable replica, or `until` that time. Calls that wait because send buffers are
  /// full may hold at most `max_pending_bytes` of parameters in total; a call that would exceed this limit
  /// fails instead.
  void park(call_state& call, time_point until, time_point now, actions& out);

  /// Sends the load probes that are due for the service.
  void send_probes(service_ref service, time_point now, actions& out);

  // --- Timers -----------------------------------------------------------------------------------------
  /// Changes the call's phase, and updates its service's count of calls that are waiting for a replica.
  void set_phase(call_state& call, phase new_phase);
  void unpark(call_state& call);
  /// Sets the call's timer to the earlier of `wake_at` and the deadline.
  void arm_timer(call_state& call);
  /// Handles the call's timer. Depending on the call's state, this fails the call, starts an attempt, or
  /// considers hedging.
  void on_timer(call_state& call, time_point now, actions& out);

  // --- Finishing calls --------------------------------------------------------------------------------
  /// Fails a call whose deadline has passed, and records its in-flight attempts as timed out.
  void expire(call_state& call, time_point now, actions& out);
  /// Ends the call: cancels its in-flight attempts, frees its state and appends a `finish` action to `out`.
  void finish_call(call_state& call, attempt_id winner, error failure, time_point now, actions& out);
  /// Keeps what is needed to record the call when the stream that `winner` has opened ends.
  void await_stream_end(const call_state& call, attempt_id winner, time_point now);
  /// Adds the call to the log of recent calls, if it is of interest.
  void add_to_recent_calls(const call_state& call, attempt_id winner, const error& failure, time_point now);

  // --- Hedging ----------------------------------------------------------------------------------------
  /// Handles a call whose attempts have gone unusually long without a response. Sends another attempt (a
  /// stall hedge), unless the replica is responsive and this request merely seems to be expensive.
  void check_stalled(call_state& call, time_point now, actions& out);
  /// Sends an extra attempt to another replica, because the call's current attempts seem stuck or were lost.
  /// If no replica or no retry budget is available, tries again later.
  void try_stall_hedge(call_state& call, time_point now, actions& out);
  /// Sends a hedged attempt for a call that has exceeded the method's p95 latency, unless the hedge budget is
  /// exhausted or the service is overloaded.
  void try_hedge(call_state& call, time_point now, actions& out);

  // --- Retries ----------------------------------------------------------------------------------------
  /// Handles an attempt that ended without a result: asks `retry::decide`, and carries out its decision.
  /// Returns true if the attempt has a handler's error that is not retried, and so is the result after all.
  bool on_attempt_failed(call_state& call, std::size_t attempt, replica_report report, time_point now,
                         actions& out);
  /// `untried` is the route to a replica that the call has not tried.
  void carry_out(const retry::decision& next, call_state& call, const attempt_record& last,
                 replica_report report, const route& untried, time_point now, actions& out);
  /// Returns all facts except `has_untried_replica`.
  retry::facts facts_of(const call_state& call, const attempt_record& last, replica_report report,
                        time_point now);

  service_state& service_of(const call_state& call) { return services_[call.spec.service]; }
  failure_view view_of(const call_state& call, time_point now) const {
    return {call, services_, peers_.nodes(), now};
  }

  /// A finished call whose final status is not known yet. It owns the data that `call.spec` refers to.
  struct streaming_call final : subject_source {
    call_subject read_subject() override { return subject; }

    call_state call;
    std::string method_name;
    call_subject subject;
    bool is_resumed = false;  // if true, it was added to the recent calls when its stream opened
  };

  const options& settings_;
  service_table& services_;
  peer_manager& peers_;
  random_source& random_;
  call_slab slab_;
  timer_wheel wheel_;              // one timer for each call in `slab_`
  std::size_t pending_bytes_ = 0;  // total parameter size of the calls waiting for send buffer space
  std::vector<std::uint32_t> due_slots_;
  std::unordered_map<std::uint64_t, streaming_call> streams_;  // keyed by the attempt that opened the stream
  counters counters_;
  recent_calls recent_;
};

}  // namespace troupe::router
