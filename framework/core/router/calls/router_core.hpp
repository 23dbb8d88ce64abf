// The client-side router as a sans-I/O state machine. For every outgoing call, it picks replicas, retries and
// hedges attempts, and enforces the deadline. The router's actor (router/router_actor.hpp) feeds it events
// and does the I/O.
//
// This class only connects three components, each of which depends only on those listed before it:
//
//   service_table   per-service state: names, statistics, policies and budgets
//   peer_manager    nodes and connections (uses dialer and subsetting)
//   call_manager    calls, attempts, timers and failover (uses call_slab and timer_wheel)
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
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/balancing/policy.hpp>
#include <troupe/ids.hpp>
#include <troupe/random.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/rpc/load_report.hpp"
#include "router/calls/call.hpp"
#include "router/calls/call_manager.hpp"
#include "router/calls/node_table.hpp"
#include "router/calls/options.hpp"
#include "router/calls/peer_manager.hpp"
#include "router/calls/recent_calls.hpp"
#include "router/calls/service_options.hpp"
#include "router/calls/service_table.hpp"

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

  service_ref intern(std::string_view service) { return services_.intern(service); }
  std::string_view name_of(service_ref service) const { return services_[service].name; }

  /// Applies a cluster membership update about one node. An update about an earlier run of the node (a lower
  /// epoch) is ignored, and one about a later run resets the statistics of the node's replicas. The local
  /// node is also reported here if it hosts a service. It is never dialed and always counts as connected.
  void on_node_changed(const node_view& view, time_point now, actions& out);
  /// Reports an established connection.
  void on_link_up(node_id node, time_point now, actions& out);
  /// Tells the router that the connection to `node` broke or could not be established. All attempts in flight
  /// to the node count as lost. If the node is still needed, the router reconnects after a backoff.
  void on_link_down(node_id node, std::string_view reason, time_point now, actions& out);
  /// Whether a connection's send buffer is full. A congested connection gets no new attempts until
  /// `congested::no` is reported. If all established connections are congested, calls wait. Once the waiting
  /// calls reach `options::max_pending_bytes`, further calls fail with RESOURCE_EXHAUSTED.
  enum class congested : bool { no, yes };
  void on_link_congested(node_id node, congested state, time_point now, actions& out);
  /// Reports that a frame (a response or a keepalive) arrived from the node, which shows that it is
  /// responsive.
  void on_frame_received(node_id node, time_point now) {
    advance_clock(now);
    peers_.mark_responsive(node);
  }
  /// Reports a keepalive timeout. The node's replicas are treated as ejected until it responds again, and
  /// idempotent calls in flight on it are hedged immediately.
  void on_keepalive_timeout(node_id node, time_point now, actions& out);

  /// Returns the attempts in flight on the node. O(calls).
  std::vector<attempt_id> attempts_on(node_id node) const { return calls_.attempts_on(node); }
  bool is_in_flight(attempt_id attempt, node_id node) const { return calls_.is_in_flight(attempt, node); }
  /// Marks one attempt as lost because its connection closed while the node still has another connection.
  /// Does nothing if the attempt is not in flight on that node.
  void lose_attempt(attempt_id attempt, node_id node, std::string_view reason, time_point now, actions& out) {
    calls_.lose_attempt(attempt, node, reason, advance_clock(now), out);
  }

  /// Returns true if `attempt` is in flight, and its call may be executed twice.
  bool is_repeatable(attempt_id attempt) { return calls_.is_repeatable(attempt); }

  // --- Calls ------------------------------------------------------------------------------------------

  /// Starts a call. If `options::max_calls - 1` calls are already in flight, it fails immediately with
  /// RESOURCE_EXHAUSTED.
  call_id begin(const call_spec& spec, time_point now, actions& out) {
    return calls_.begin(spec, advance_clock(now), out);
  }
  /// Finishes the call with CANCELLED. Does nothing if the call has already ended.
  void cancel(call_id call, time_point now, actions& out) { calls_.cancel(call, advance_clock(now), out); }
  /// Handles the response to an attempt. Ignored if the attempt is no longer in flight, or if the response
  /// comes from a node other than the attempt's. Returns true if the response is the result of its call.
  bool on_response(attempt_id attempt, const attempt_response& response, time_point now, actions& out) {
    return calls_.on_response(attempt, response, advance_clock(now), out);
  }
  /// Records the final status of a call whose `attempt` has opened a stream. Unless `ending.outcome` is
  /// `responded`, the status does not count for the replica's health. Only the first report counts.
  void on_stream_end(attempt_id attempt, const attempt_response& ending, time_point now) {
    calls_.on_stream_end(attempt, ending, advance_clock(now));
  }
  /// Records the response to a load probe. Ignored if the replica has been removed.
  void on_probe_response(node_id node, service_ref service, const rpc::load_report& load, time_point now) {
    calls_.on_probe_response(node, service, load, advance_clock(now));
  }
  /// Reports that a `send_attempt` action failed before anything was sent.
  void on_send_failed(attempt_id attempt, std::string_view reason, time_point now, actions& out) {
    calls_.on_send_failed(attempt, reason, advance_clock(now), out);
  }
  /// Reports that a `send_attempt` action was not performed because the request exceeds the replica's message
  /// size limit. This does not count against the replica. Unless another attempt is in flight, the call fails
  /// with RESOURCE_EXHAUSTED and the message `reason`.
  void on_request_too_large(attempt_id attempt, std::string_view reason, time_point now, actions& out) {
    calls_.on_request_too_large(attempt, reason, advance_clock(now), out);
  }

  /// Returns the latest time that was passed to any method.
  time_point now() const { return clock_; }
  void tick(time_point now, actions& out);
  time_point next_deadline() const;

  /// Returns a small index for the call (its slot), which the caller can use to index its own per-call
  /// tables. The index is below `options::max_calls` and is reused after the call ends. All calls that were
  /// rejected because of that limit share index 0.
  static std::uint32_t slot_of(call_id call) { return call_slab::slot_of(call); }
  /// Returns the `index` of the router that made the call.
  static std::size_t router_of(call_id call) { return call_slab::router_of(call); }
  static call_id call_of(attempt_id attempt) { return call_state::call_of(attempt); }
  /// Returns the attempts of a call that is in flight or has just ended. Returns an empty span once the
  /// call's storage has been reused for another call.
  std::span<const attempt_record> history(call_id call) const { return calls_.history(call); }
  std::uint32_t calls_in_flight() const { return calls_.calls_in_flight(); }

  // --- Introspection and runtime configuration --------------------------------------------------------

  std::vector<std::string> services() const;
  /// Looks up a service by name. Returns `nullopt` if the router has no entry for that name yet.
  std::optional<service_ref> find_service(std::string_view name) const { return services_.find(name); }
  /// Returns true if a node other than `excluded` serves the service and is not draining.
  bool is_served_by_other(node_id excluded, std::string_view service) const;
  /// Returns true if the process that `node` identifies (by node ID and start timestamp) serves the service
  /// and is not draining.
  bool is_served_by(identity node, std::string_view service) const;
  /// Returns true if a stream may move from `source` to `target` to balance the load. `target` must serve the
  /// service, and the move must not change the share of a canary version.
  bool can_move_stream(node_id source, identity target, std::string_view service) const;
  /// Returns the number of nodes that serve the service and are not draining.
  std::uint32_t replica_count(std::string_view service) const;
  /// Returns those nodes, ordered by id. Fails with `unavailable` if there is none, and with
  /// `failed_precondition` if the service consists of virtual actors.
  result<std::vector<node_id>> broadcast_targets(std::string_view service) const;
  bool has_service(std::string_view service) const { return find_service(service).has_value(); }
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
  using method_latency = router::method_latency;
  /// Returns the recent latency of the service's methods, omitting those that have no measurements.
  std::vector<method_latency> method_latencies(service_ref service) const {
    return services_.method_latencies(service);
  }
  /// Returns the metrics of every service that has been called.
  std::vector<service_snapshot> snapshot_metrics(time_point now) const {
    return services_.snapshot_metrics(advance_clock(now));
  }
  const recent_calls& recent() const { return calls_.recent(); }
  void open_tap(tap filter, time_point now) { calls_.open_tap(std::move(filter), advance_clock(now)); }

  // Changes to a service's settings. These methods forward to `service_table`, which
  // documents them.
  result<void> set_policy(std::string_view service, balancing::policy_kind kind);
  result<void> set_policy(std::string_view service, std::unique_ptr<balancing::policy> custom_policy);
  result<void> set_options(std::string_view service, const service_options& overrides);
  void set_traffic_policies(std::shared_ptr<const rpc::traffic_policies> policies);
  void declare_policy(service_ref service, std::string_view policy) {
    services_.declare_policy(service, policy);
  }
  /// Returns the balance of the service's retry budget, in attempts.
  double retry_budget(service_ref service, time_point now) const {
    return services_[service].budget->balance(advance_clock(now));
  }

  using counters = call_manager::counters;
  const counters& stats() const { return calls_.stats(); }

 private:
  /// Returns the latest time seen so far, including `now`. Every time that a caller passes goes through this
  /// function, so time never runs backward inside the router.
  time_point advance_clock(time_point now) const { return clock_ = std::max(clock_, now); }

  mutable time_point clock_;  // the latest time seen; mutable because const queries advance it too
  const options settings_;
  random_source random_;
  service_table services_;
  peer_manager peers_;
  call_manager calls_;
};

}  // namespace troupe::router
