// A test fixture that drives a `router_core` in virtual time. Nodes are identified by small numbers, and the
// local node has number 0. The actions that the router requests are collected in `out`.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/ids.hpp>

#include "components_fixture.hpp"
#include "router/calls/router_core.hpp"

namespace troupe::router::test {

class router_fixture {
 public:
  explicit router_fixture(options config = {}, std::uint64_t seed = 1)
      : core(std::move(config), node_number(0), "eu/a", seed, now), echo(core.intern("test.Echo")) {}

  time_point now{1000s};
  router_core core;
  service_ref echo;
  actions out;

  node_view view(int number, std::string service = "test.Echo") const {
    return view_of(number, std::move(service));
  }
  void add_node(int number) { core.on_node_changed(view(number), now, out); }
  void update_node(const node_view& node) { core.on_node_changed(node, now, out); }
  void set_status(int number, node_status status, bool suspected = false) {
    node_view node = view(number);
    node.status = status;
    node.suspected = suspected;
    core.on_node_changed(node, now, out);
  }
  result<void> set_policy(balancing::policy_kind kind, const std::vector<weight_setting>& weights = {}) {
    return core.services().set_policy("test.Echo", balancing::make_policy(kind), weights);
  }
  void set_traffic_policy(rpc::traffic_policy policy) {
    core.set_traffic_policies(std::make_shared<rpc::traffic_policies>(
        rpc::traffic_policies{{"test.Echo", std::make_shared<rpc::traffic_policy>(std::move(policy))}}));
  }

  void link_up(int number) { core.on_link_up(node_number(number), now, out); }
  void link_down(int number, std::string_view reason = "") {
    core.on_link_down(node_number(number), reason, now, out);
  }
  /// These two report a failure, and wait for the roll call that follows.
  void time_out(node_id node) {
    core.on_keepalive_timeout(node, now, out);
    advance(2 * timer_wheel::tick);
  }
  void crash(node_id node) {
    core.on_link_down(node, "connection reset", now, out);
    advance(2 * timer_wheel::tick);
  }
  /// Adds nodes 1 to `count` and marks them as connected.
  void connect_nodes(int count) {
    for (int i = 1; i <= count; ++i) {
      add_node(i);
      link_up(i);
    }
  }

  call_spec spec(rpc::idempotency idempotency = rpc::idempotency::none, duration timeout = 1s) const {
    call_spec new_spec;
    new_spec.trace = {.high = 1, .low = mix(++spec_count)};
    new_spec.shedding_priority = new_spec.trace.shedding_priority(0);
    new_spec.service = echo;
    new_spec.traits.idempotency = idempotency;
    new_spec.deadline = now + timeout;
    return new_spec;
  }
  mutable std::uint64_t spec_count = 0;
  call_id start_call(rpc::idempotency idempotency = rpc::idempotency::none, duration timeout = 1s) {
    return core.begin(spec(idempotency, timeout), now, out);
  }

  void respond(attempt_id attempt, troupe::code code = code::ok, const rpc::load_report* load = nullptr) {
    core.on_response(attempt, {rpc::attempt_outcome::responded, code, {}, load}, now, out);
  }
  void reject(attempt_id attempt, troupe::code code, std::string_view message = "overloaded") {
    core.on_response(attempt, {rpc::attempt_outcome::rejected, code, message, nullptr}, now, out);
  }
  /// Responds with a redirect. A replica does this, instead of executing the request, if it has more requests
  /// in flight than the router expected.
  void redirect(attempt_id attempt, const rpc::load_report& load) {
    core.on_response(attempt,
                     {rpc::attempt_outcome::redirected, code::unavailable,
                      "the replica has more requests in flight than the caller expected", &load},
                     now, out);
  }
  /// Rejects the attempt as overloaded, and advises the router not to retry it.
  void reject_no_retry(attempt_id attempt) {
    core.on_response(attempt,
                     {rpc::attempt_outcome::rejected, code::resource_exhausted, "overloaded", nullptr,
                      rpc::retry_advice::do_not_retry},
                     now, out);
  }

  /// Delivers `load` to the router as node `number`'s response to a load probe.
  void report_load(int number, const rpc::load_report& load) {
    core.on_probe_response(node_number(number), echo, load, now);
  }

  /// Responds to the pings of a roll call, except for the nodes that are `frozen` or unresponsive.
  void answer_pings() {
    for (const auto& [id, node] : core.peers().nodes())
      if (node.contact.pinged_at != never && !node.unresponsive && !frozen.contains(id))
        core.on_pong(id, now);
  }
  std::set<node_id> frozen;

  /// Advances the clock by `time`, fires each timer at its due time, and responds to pings at once.
  void advance(duration time) {
    const time_point end = now + time;
    for (answer_pings(); core.next_deadline() <= end; answer_pings()) {
      now = std::max(now, core.next_deadline());
      core.tick(now, out);
    }
    now = end;
    core.tick(now, out);
  }

  /// Returns the collected actions of type `Action`, in order.
  template <class Action>
  std::vector<Action> all() const {
    return actions_of_type<Action>(out);
  }
  template <class Action>
  Action last() const {
    const auto found = all<Action>();
    TROUPE_INVARIANT(!found.empty());
    return found.back();
  }
  std::size_t sent_count() const { return all<send_attempt>().size(); }
  std::size_t finished_count() const { return all<finish>().size(); }
};

/// Connects `count` replicas, and completes enough calls for the router to learn the latency of each one.
inline void warm_up_replicas(router_fixture& fixture, int count) {
  fixture.connect_nodes(count);
  for (int i = 0; i < 20 * count; ++i) {
    fixture.start_call();
    fixture.advance(1ms);
    fixture.respond(fixture.last<send_attempt>().attempt);
  }
  fixture.out.clear();
}

/// Returns the router's record of `call`. Fails the test if the call was not recorded.
inline const recent_call& recorded_call(const router_fixture& fixture, call_id call) {
  const auto* found = fixture.core.recent().find(call);
  REQUIRE(found != nullptr);
  return *found;
}

}  // namespace troupe::router::test
