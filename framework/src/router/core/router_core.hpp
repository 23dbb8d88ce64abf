// The life of every call that this node makes: which replica, which attempt, when to try elsewhere, when to
// give up. Sans-IO: the router's actor (router/router_actor.hpp) translates.
//
// What is here only wires three types, each of which knows only those before it:
//
//   service_table   the services: names, statistics, policies, budgets
//   peer_manager       the nodes and the links to them: who can take a call (dialler, subsetting)
//   call_manager       the calls: attempts, timers, failover (call_slab, timer_wheel)
//
// The caller of this class performs the actions in order; what fails while performing (a full link) comes
// back through `unsent`, into the same list.
//
// Callers read the clock once per batch of events, and batches nest, so `now` may be earlier than in a
// previous call. The router then uses the latest time that it has seen. Its parts rely on that and do not
// check again.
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
#include <troupe/base/ids.hpp>
#include <troupe/base/random.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/rpc/load_report.hpp>
#include <troupe/router/core/call.hpp>
#include <troupe/router/core/options.hpp>
#include <troupe/router/core/recent_calls.hpp>
#include <troupe/router/core/service_options.hpp>

#include "router/core/call_manager.hpp"
#include "router/core/node_table.hpp"
#include "router/core/peer_manager.hpp"
#include "router/core/service_table.hpp"

namespace troupe::router {

class router_core {
 public:
  /// `settings` must be valid (options::validate). `zone` is this node's own.
  router_core(options settings, node_id self, std::string zone, std::uint64_t seed, time_point now);
  router_core(const router_core&) = delete;
  router_core& operator=(const router_core&) = delete;

  // --- What is there -----------------------------------------------------------------------------

  service_ref intern(std::string_view service) { return services_.intern(service); }
  std::string_view name_of(service_ref service) const { return services_[service].name; }

  /// This node, too, is reported here when it serves anything; its link is always up, and never dialled.
  /// A lower epoch than the known one is ignored, a higher one is a new replica without history.
  void node_changed(const node_view& view, time_point now, actions& out);
  /// `what`: with probes::ignored the node is never asked for its load.
  void link_up(node_id node, time_point now, actions& out, probes what = probes::answered);
  /// Every attempt under way on it is lost; a new dial follows after a backoff while it is needed.
  void link_down(node_id node, std::string_view why, time_point now, actions& out);
  /// The link took as much as it may hold: no new attempts until `congested::no`. When every link that is
  /// up is congested, calls wait, up to options::max_pending_bytes, and end as RESOURCE_EXHAUSTED beyond.
  enum class congested : bool { no, yes };
  void link_congested(node_id node, congested is, time_point now, actions& out);
  /// Any frame arrived from the node (an answer or a keep-alive): it is not silent.
  void heard_from(node_id node, time_point now) {
    advance_clock(now);
    peers_.heard_from(node);
  }
  /// The link's keep-alive had no answer in time: barred until it is heard from again; safe attempts
  /// under way on it go elsewhere at once.
  void fell_silent(node_id node, time_point now, actions& out);

  /// The attempts that are in flight on the node. O(calls).
  std::vector<attempt_id> attempts_on(node_id node) const { return calls_.attempts_on(node); }
  bool is_in_flight(attempt_id attempt, node_id node) const { return calls_.is_in_flight(attempt, node); }
  /// The link that carried the attempt has closed, but the node has another link. Does nothing if the attempt
  /// is not in flight on that node.
  void lose_attempt(attempt_id attempt, node_id node, std::string_view why, time_point now, actions& out) {
    calls_.lose_attempt(attempt, node, why, advance_clock(now), out);
  }

  // --- Calls ---------------------------------------------------------------------------------------

  /// At most options::max_calls - 1 at once: beyond, the call ends at once as RESOURCE_EXHAUSTED.
  call_id begin(const call_spec& spec, time_point now, actions& out) {
    return calls_.begin(spec, advance_clock(now), out);
  }
  /// The call ends as CANCELLED, with its `finish`. Of a call that has ended: nothing.
  void cancel(call_id call, time_point now, actions& out) { calls_.cancel(call, advance_clock(now), out); }
  /// Of an attempt that nobody waits for any more, or by another node than was asked: nothing.
  void answered(attempt_id attempt, const attempt_response& said, time_point now, actions& out) {
    calls_.answered(attempt, said, advance_clock(now), out);
  }
  /// A probe's answer. Of a replica that is not there any more: nothing.
  void load_told(node_id by, service_ref service, const rpc::load_report& load, time_point now) {
    calls_.load_told(by, service, load, advance_clock(now));
  }
  /// The transmit could not be done: nothing was sent.
  void unsent(attempt_id attempt, std::string_view why, time_point now, actions& out) {
    calls_.unsent(attempt, why, advance_clock(now), out);
  }

  /// The latest time that any member was given.
  time_point now() const { return clock_; }
  void tick(time_point now, actions& out);
  time_point next_deadline() const;

  /// Where a call's slot is: dense, reused, below options::max_calls. For the actor's own tables. Slot 0 is
  /// shared by the calls that ended at once because max_calls was reached.
  static std::uint32_t slot_of(call_id call) { return call_slab::slot_of(call); }
  static call_id call_of(attempt_id attempt) { return call_state::call_of(attempt); }
  /// Of a call under way, or of one that ended since the actor's last call in here; else empty.
  std::span<const attempt_record> history(call_id call) const { return calls_.history(call); }
  std::uint32_t calls_under_way() const { return calls_.under_way(); }

  // --- Seeing and steering -------------------------------------------------------------------------

  std::vector<std::string> services() const;
  /// Nothing where it is not interned.
  std::optional<service_ref> find_service(std::string_view name) const { return services_.find(name); }
  /// Whether a node but that one serves it, and takes calls.
  bool is_served_beside(node_id than, std::string_view service) const;
  /// Whether this life of that node serves it, and takes calls.
  bool is_served_by(identity node, std::string_view service) const;
  /// How many nodes serve it, and take calls.
  std::uint32_t replicas_of(std::string_view service) const;
  bool knows(std::string_view service) const { return find_service(service).has_value(); }
  /// The replicas as the next call of `method` would see them, with this affinity key if it has one. If the
  /// method's interface id is 0, its ordinal alone selects the statistics and every replica counts as having
  /// it. Before the first call, the result assumes that all links are up and that the `declared` policy
  /// applies.
  balancing::explanation explain(service_ref service, time_point now, method_id method = {},
                                 std::optional<std::uint64_t> key = {},
                                 std::string_view declared = {}) const {
    return services_.explain(service, method, key, advance_clock(now), declared);
  }
  using method_times = router::method_times;
  /// Of those that were measured.
  std::vector<method_times> times_of(service_ref service) const { return services_.times_of(service); }
  /// Of every service that was called.
  std::vector<service_account> accounts(time_point now) const {
    return services_.accounts(advance_clock(now));
  }
  const recent_calls& recent() const { return calls_.recent(); }
  void open(tap wanted, time_point now) { calls_.open(std::move(wanted), advance_clock(now)); }

  // As in service_table.
  result<void> set_policy(std::string_view service, balancing::policy_kind kind);
  result<void> set_policy(std::string_view service, std::unique_ptr<balancing::policy> own);
  result<void> set_options(std::string_view service, const service_options& wanted);
  result<void> restore(std::string_view service) { return services_.restore(service); }
  void declare_policy(service_ref service, std::string_view policy) {
    services_.declare_policy(service, policy);
  }
  /// What the service may still repeat, in attempts.
  double retry_budget(service_ref service, time_point now) const {
    return services_[service].budget.balance(advance_clock(now));
  }

  using counters = call_manager::counters;
  const counters& counted() const { return calls_.counted(); }

 private:
  /// Every `now` that a caller passes goes through this function, so no part of the router sees time step
  /// back.
  time_point advance_clock(time_point now) const { return clock_ = std::max(clock_, now); }

  mutable time_point clock_;  // const queries also refresh cached scores, so they advance it too
  const options settings_;
  random_source random_;
  service_table services_;
  peer_manager peers_;
  call_manager calls_;
};

}  // namespace troupe::router
