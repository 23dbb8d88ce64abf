// The client-side router as a sans-I/O state machine. For every outgoing call, it picks replicas, retries and
// hedges attempts, and enforces the deadline. The router's actor (router/router_actor.hpp) feeds it events
// and does the I/O.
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
// and router/retry/retry_policy.hpp. `service_table` has the state of each service, and `peer_manager` that
// of the nodes and connections.
//
// Methods append actions to `out`, and the caller performs them in order. If an attempt cannot be sent, for
// example because a send buffer is full, the caller reports that through `on_send_failed` with the same list.
//
// Callers read the clock once per batch of events, and batches nest, so `now` may be earlier than in a
// previous call. The router then uses the latest time that it has seen. Its components rely on that and do
// not check again.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/ids.hpp>
#include <troupe/random.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/rpc/load_report.hpp"
#include "router/calls/call.hpp"
#include "router/calls/call_slab.hpp"
#include "router/calls/error_messages.hpp"
#include "router/calls/hedging.hpp"
#include "router/calls/node_table.hpp"
#include "router/calls/options.hpp"
#include "router/calls/peer_manager.hpp"
#include "router/calls/recent_calls.hpp"
#include "router/calls/service_table.hpp"
#include "router/calls/targets.hpp"
#include "router/calls/timer_wheel.hpp"

namespace troupe::router {

class router_core {
 public:
  /// `zone` is the local node's zone. `index` distinguishes the call ids of a node's routers, and must be
  /// below 64. REQUIRES: `settings.validate()` succeeds.
  router_core(options settings, node_id self, std::string zone, std::uint64_t seed, time_point now,
              std::size_t index = 0, retry::budget_factory make_budget = retry::make_own_budget);
  router_core(const router_core&) = delete;
  router_core& operator=(const router_core&) = delete;

  // --- Services, nodes and connections ----------------------------------------------------------------

  service_table& services() { return services_; }
  peer_manager& peers() { return peers_; }
  const peer_manager& peers() const { return peers_; }
  service_ref intern(std::string_view service) { return services_.intern(service); }

  /// Applies a cluster membership update about one node. An update about an earlier run of the node (a lower
  /// epoch) is ignored, and one about a later run resets the statistics of the node's replicas. The local
  /// node is also reported here if it hosts a service. It is never dialed and always counts as connected.
  void on_node_changed(const node_view& view, time_point now, actions& out);
  void on_link_up(node_id node, time_point now, actions& out);
  /// Reports that the connection to `node` broke or could not be established. All attempts in flight
  /// to the node count as lost. If the node is still needed, the router reconnects after a backoff.
  void on_link_down(node_id node, std::string_view reason, time_point now, actions& out);
  /// Reports whether a connection's send buffer is full, in which case it gets no new attempts. If all
  /// established connections are congested, calls wait. Once the waiting calls reach
  /// `options::max_pending_bytes`, further calls fail with RESOURCE_EXHAUSTED.
  void on_link_congested(node_id node, bool is_congested, time_point now, actions& out);
  /// Reports that a frame (a response or a keepalive) arrived from the node, which shows that it is
  /// responsive.
  void on_frame_received(node_id node, time_point now) {
    advance_clock(now);
    peers_.mark_responsive(node);
  }
  /// Reports that a keepalive ping was sent to the node.
  void on_keepalive_ping(node_id node, time_point now);
  /// Reports the response to a keepalive ping or to a `ping` action. It includes `on_frame_received`.
  void on_pong(node_id node, time_point now);
  /// Reports a keepalive timeout. The node's replicas are treated as ejected until it responds again, and
  /// idempotent calls in flight on it are hedged immediately.
  void on_keepalive_timeout(node_id node, time_point now, actions& out);

  /// Returns the attempts in flight on the node. O(calls).
  std::vector<attempt_id> attempts_on(node_id node) const;
  bool is_in_flight(attempt_id attempt, node_id node) const;
  /// Marks one attempt as lost because its connection closed while the node still has another connection.
  /// Does nothing if the attempt is not in flight on that node.
  void lose_attempt(attempt_id attempt, node_id node, std::string_view reason, time_point now, actions& out);

  /// Returns true if `attempt` is in flight, and its call may be executed twice.
  bool is_repeatable(attempt_id attempt);

  // --- Calls ------------------------------------------------------------------------------------------

  /// Starts a call. If `options::max_calls - 1` calls are already in flight, it fails immediately with
  /// RESOURCE_EXHAUSTED.
  call_id begin(const call_spec& spec, time_point now, actions& out);
  /// Finishes the call with CANCELLED. Does nothing if the call has already ended.
  void cancel(call_id id, time_point now, actions& out);
  /// Handles the response to an attempt. Ignored if the attempt is no longer in flight, or if the response
  /// comes from a node other than the attempt's. Returns true if the response is the result of its call.
  bool on_response(attempt_id attempt, const attempt_response& response, time_point now, actions& out);
  /// Records the final status of a call whose `attempt` has opened a stream. Unless `ending.outcome` is
  /// `responded`, the status does not count for the replica's health. Only the first report counts.
  void on_stream_end(attempt_id attempt, const attempt_response& ending, time_point now);
  /// Records the response to a load probe. Ignored if the replica has been removed.
  void on_probe_response(node_id node, service_ref service, const rpc::load_report& load, time_point now);
  /// Reports that a `send_attempt` action failed before anything was sent.
  void on_send_failed(attempt_id attempt, std::string_view reason, time_point now, actions& out);
  /// Reports that a `send_attempt` action was not performed because the request exceeds the replica's message
  /// size limit. This does not count against the replica. Unless another attempt is in flight, the call fails
  /// with RESOURCE_EXHAUSTED and the message `reason`.
  void on_request_too_large(attempt_id attempt, std::string_view reason, time_point now, actions& out);

  /// Returns the latest time that was passed to any method.
  time_point now() const { return clock_; }
  void tick(time_point now, actions& out);
  time_point next_deadline() const { return std::min(wheel_.next_deadline(), peers_.next_deadline()); }

  /// Returns a small index for the call (its slot), which the caller can use to index its own per-call
  /// tables. The index is below `options::max_calls` and is reused after the call ends. All calls that were
  /// rejected because of that limit share index 0.
  static std::uint32_t slot_of(call_id call) { return call_slab::slot_of(call); }
  /// Returns the `index` of the router that made the call.
  static std::size_t router_of(call_id call) { return call_slab::router_of(call); }
  static call_id call_of(attempt_id attempt) { return call_state::call_of(attempt); }
  /// Returns the attempts of a call that is in flight or has just ended. Returns an empty span once the
  /// call's storage has been reused for another call.
  std::span<const attempt_record> history(call_id id) const;
  std::uint32_t calls_in_flight() const { return slab_.live_count(); }

  // --- Introspection and runtime configuration --------------------------------------------------------

  /// Describes the replicas as the load balancer would see them for the next call of `method`, with the
  /// affinity `key` if one is given.
  ///
  /// If the method's interface ID is 0, the method is looked up by ordinal alone, and every replica is
  /// assumed to have it. If the service has not been called yet, the result assumes that all connections are
  /// up and that `declared`, the policy named in the IDL, applies.
  balancing::explanation explain(service_ref service, time_point now, method_id method = {},
                                 std::optional<std::uint64_t> key = {},
                                 std::string_view declared = {}) const {
    return services_.explain(service, method, key, advance_clock(now), declared);
  }
  std::vector<service_snapshot> snapshot_metrics(time_point now) const {
    return services_.snapshot_metrics(advance_clock(now));
  }
  const recent_calls& recent() const { return recent_; }
  void open_tap(tap filter, time_point now) { recent_.open_tap(std::move(filter), advance_clock(now)); }

  void set_traffic_policies(std::shared_ptr<const rpc::traffic_policies> policies);
  /// Returns the balance of the service's retry budget, in attempts.
  double retry_budget(service_ref service, time_point now) const {
    return services_[service].budget->balance(advance_clock(now));
  }

  struct counters {
    std::uint64_t calls = 0, attempts = 0, failovers = 0, stall_hedges = 0, hedges = 0, throttled = 0,
                  failed = 0, budget_exhausted = 0, probes = 0, probe_responses = 0, redirects = 0,
                  misrouted_responses = 0;
  };
  const counters& stats() const { return counters_; }

 private:
  /// What a response reports about its failed attempt, apart from the fields of `attempt_record`.
  struct replica_report {
    node_id owner{};  // the owner of the call's virtual actor, or 0 if it is unknown
    bool is_abandoned = false, was_shed = false;  // see `retry::facts`
  };

  // --- Node events ------------------------------------------------------------------------------------
  /// Returns true if a call that only `node` may execute is waiting for that node to become usable.
  bool has_parked_call_for(node_id node) const;
  /// Handles a node that may have become usable. If any call is waiting for a replica of one of the node's
  /// services, tries again to send all waiting (parked) calls.
  void restart_parked(node_id id, time_point now, actions& out);
  /// Handles a node that is unresponsive or has left. Immediately hedges the idempotent calls that have an
  /// attempt on it and none on a responsive node.
  void hedge_attempts_on(node_id node, time_point now, actions& out);

  // --- Starting attempts ------------------------------------------------------------------------------
  /// Starts an attempt on any eligible replica. If no replica is eligible, parks the call until one is.
  void start(call_state& call, time_point now, actions& out);
  void follow(call_state& call, const route& found, time_point now, actions& out);
  void launch(call_state& call, const balancing::picked_replica& picked, time_point now, actions& out);
  /// Makes the call wait for a usable replica, or `until` that time. Calls that wait because send buffers are
  /// full may hold at most `max_pending_bytes` of parameters in total; a call that would exceed this limit
  /// fails instead.
  void park(call_state& call, time_point until, time_point now, actions& out);

  void send_probes(service_ref service, time_point now, actions& out);

  // --- Timers -----------------------------------------------------------------------------------------
  /// Changes the call's phase, and updates its service's count of calls that are waiting for a replica.
  void set_phase(call_state& call, phase new_phase);
  void unpark(call_state& call);
  void arm_timer(call_state& call);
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
  void send_hedge(call_state& call, const hedge_plan& plan, hedge_reason reason, time_point now,
                  actions& out);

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
    std::string method_name, resumption;
    call_subject subject;
  };

  /// Every time that a caller passes goes through this function, so time never runs backward in the router.
  time_point advance_clock(time_point now) const { return clock_ = std::max(clock_, now); }

  mutable time_point clock_;  // the latest time seen; mutable because const queries advance it too
  const options settings_;
  random_source random_;
  service_table services_;
  peer_manager peers_;
  call_slab slab_;
  timer_wheel wheel_;              // one timer for each call in `slab_`
  std::size_t pending_bytes_ = 0;  // total parameter size of the calls waiting for send buffer space
  std::vector<std::uint32_t> due_slots_;
  std::unordered_map<std::uint64_t, streaming_call> streams_;  // keyed by the attempt that opened the stream
  counters counters_;
  recent_calls recent_;
};

}  // namespace troupe::router
