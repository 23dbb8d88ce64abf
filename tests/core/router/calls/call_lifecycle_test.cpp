// Tests for the lifecycle of a call in `router_core`, in virtual time: responses, parking (waiting for a
// usable replica), deadlines, cancellation and throttling.
#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;
using rpc::attempt_outcome;
using rpc::criticality;
using rpc::idempotency;

}  // namespace

// --- Responses ----------------------------------------------------------------------------------------

TEST_CASE("a response other than UNAVAILABLE completes the call without a retry, even if it is an error") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  for (code status : {code::ok, code::not_found, code::aborted, code::internal}) {
    const call_id call = fixture.start_call(idempotency::idempotent);
    const auto sent = fixture.last<send_attempt>();
    const std::size_t before = fixture.sent_count();
    fixture.respond(sent.attempt, status);
    const auto completion = fixture.last<finish>();
    CHECK(completion.call == call);
    CHECK(completion.winner == sent.attempt);
    CHECK(fixture.sent_count() == before);
    const auto history = fixture.core.history(call);
    REQUIRE(history.size() == 1);
    CHECK(history[0].outcome == attempt_outcome::responded);
    CHECK(history[0].code == status);
  }
  CHECK(fixture.core.calls_in_flight() == 0);
  CHECK(fixture.core.stats().failed == 0);
}

// --- Parked calls (waiting for a usable replica) ------------------------------------------------------

TEST_CASE("a call is parked while no replica is connected and resumes once one connects") {
  router_fixture fixture;
  fixture.add_node(1);
  fixture.start_call();
  fixture.start_call();
  CHECK(fixture.sent_count() == 0);
  fixture.advance(50ms);
  fixture.link_up(1);
  CHECK(fixture.sent_count() == 2);
  CHECK(fixture.last<send_attempt>().remaining == 950ms);
}

TEST_CASE("a new router delays a call with an affinity key until the key's owner is connected") {
  // Returns the node that receives `key` when all nodes are connected.
  const auto owner_of = [](std::uint64_t key) {
    router_fixture warm;
    warm.connect_nodes(3);
    auto spec = warm.spec();
    spec.affinity = key;
    (void)warm.core.begin(spec, warm.now, warm.out);
    return warm.last<send_attempt>().to;
  };
  for (std::uint64_t key = 1; key <= 20; ++key) {
    CAPTURE(key);
    router_fixture cold;
    for (int i = 1; i <= 3; ++i) cold.add_node(i);
    auto spec = cold.spec();
    spec.affinity = key;
    (void)cold.core.begin(spec, cold.now, cold.out);
    const node_id owner = owner_of(key);
    for (int i = 1; i <= 3; ++i) {
      if (node_number(i) == owner) continue;
      cold.link_up(i);
      CHECK(cold.sent_count() == 0);
    }
    cold.core.on_link_up(owner, cold.now, cold.out);
    REQUIRE(cold.sent_count() == 1);
    CHECK(cold.last<send_attempt>().to == owner);
  }
}

TEST_CASE("a call with an affinity key waits at most connect_wait_timeout for its owner to connect") {
  router_fixture fixture;
  fixture.add_node(1);
  fixture.add_node(2);
  auto spec = fixture.spec();
  // Find a key that node 2 owns.
  for (spec.affinity = 1;; ++*spec.affinity) {
    router_fixture warm;
    warm.connect_nodes(2);
    (void)warm.core.begin(spec, warm.now, warm.out);
    if (warm.last<send_attempt>().to == node_number(2)) break;
  }
  (void)fixture.core.begin(spec, fixture.now, fixture.out);
  fixture.link_up(1);
  CHECK(fixture.sent_count() == 0);
  fixture.advance(options::connect_wait_timeout + 1ms);
  REQUIRE(fixture.sent_count() == 1);
  CHECK(fixture.last<send_attempt>().to == node_number(1));
}

TEST_CASE("a parked call fails at its deadline as UNAVAILABLE and the error describes the replicas") {
  router_fixture fixture;
  fixture.add_node(1);
  const call_id call = fixture.start_call(idempotency::idempotent, 300ms);
  fixture.link_down(1, "connection refused");
  fixture.advance(299ms);
  CHECK(fixture.finished_count() == 0);
  fixture.advance(1ms);
  REQUIRE(fixture.finished_count() == 1);
  const auto completion = fixture.last<finish>();
  CHECK(completion.call == call);
  CHECK_FALSE(completion.winner);
  CHECK(completion.failure.code == code::unavailable);
  CHECK(contains(completion.failure.message, "test.Echo"));
  CHECK(contains(completion.failure.message, "could be reached"));
  CHECK(contains(completion.failure.message, "1 replica is known, 0 connected"));
  CHECK(contains(completion.failure.message, "connection refused"));
}

TEST_CASE(
    "a call to an unknown service fails after wait_for_ready_timeout and the error lists the known "
    "services") {
  router_fixture fixture;
  fixture.update_node(fixture.view(1, "test.Other"));
  fixture.start_call(idempotency::none, 30s);
  fixture.advance(1999ms);
  CHECK(fixture.finished_count() == 0);
  fixture.advance(2ms);
  REQUIRE(fixture.finished_count() == 1);
  CHECK(fixture.last<finish>().failure.code == code::unavailable);
  CHECK(contains(fixture.last<finish>().failure.message, "No replica of test.Echo is known"));
  CHECK(contains(fixture.last<finish>().failure.message, "test.Other"));
}

TEST_CASE("wait_for_ready_timeout is capped by the deadline and no longer applies once a replica appears") {
  router_fixture fixture;
  fixture.start_call(idempotency::none, 100ms);
  fixture.advance(101ms);
  CHECK(fixture.finished_count() == 1);
  fixture.start_call(idempotency::none, 30s);
  fixture.advance(1s);
  fixture.add_node(1);
  fixture.advance(5s);
  CHECK(fixture.finished_count() == 1);
  fixture.link_up(1);
  CHECK(fixture.sent_count() == 1);
}

// --- Deadlines and cancellation -----------------------------------------------------------------------

TEST_CASE("a call fails at its deadline as DEADLINE_EXCEEDED and its attempts are cancelled") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  const call_id call = fixture.start_call(idempotency::none, 80ms);
  fixture.advance(79ms);
  CHECK(fixture.finished_count() == 0);
  fixture.advance(1ms);
  REQUIRE(fixture.finished_count() == 1);
  CHECK(fixture.last<finish>().failure.code == code::deadline_exceeded);
  CHECK(contains(fixture.last<finish>().failure.message, "No response from test.Echo before the deadline"));
  CHECK(fixture.last<cancel_attempt>().attempt == fixture.last<send_attempt>().attempt);
  CHECK(fixture.core.history(call)[0].ended == fixture.now);
  fixture.respond(fixture.last<send_attempt>().attempt);
  CHECK(fixture.finished_count() == 1);
}

TEST_CASE("a timeout counts against a replica only if it was well above the median latency") {
  // Lets one call time out on one of two replicas, and returns how many of the next 20 calls go to that
  // replica.
  const auto picks_after_timeout = [](duration timeout) {
    router_fixture fixture;
    warm_up_replicas(fixture, 2);
    fixture.start_call(idempotency::none, timeout);
    const node_id slow_node = fixture.last<send_attempt>().to;
    fixture.advance(timeout + 1ms);
    int picks = 0;
    for (int i = 0; i < 20; ++i) {
      fixture.start_call();
      picks += fixture.last<send_attempt>().to == slow_node;
      fixture.advance(1ms);
      fixture.respond(fixture.last<send_attempt>().attempt);
    }
    return picks;
  };
  CHECK(picks_after_timeout(1500us) > 5);
  CHECK(picks_after_timeout(100ms) == 0);
}

TEST_CASE("a deadline never fires early and fires at most one tick late") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  fixture.now += 300us;
  const time_point deadline = fixture.now + 10'450us;
  fixture.start_call(idempotency::none, 10'450us);
  while (fixture.finished_count() == 0) {
    fixture.now = fixture.core.next_deadline();
    fixture.core.tick(fixture.now, fixture.out);
  }
  CHECK(fixture.now >= deadline);
  CHECK(fixture.now <= deadline + 1ms);
}

TEST_CASE("a call whose deadline has already passed fails immediately without an attempt") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  fixture.start_call(idempotency::idempotent, 0s);
  CHECK(fixture.sent_count() == 0);
  CHECK(fixture.last<finish>().failure.code == code::deadline_exceeded);
}

TEST_CASE("a cancelled call cancels its attempts and fails as CANCELLED") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  const call_id call = fixture.start_call();
  fixture.core.cancel(call, fixture.now, fixture.out);
  CHECK(fixture.last<cancel_attempt>().attempt == fixture.last<send_attempt>().attempt);
  CHECK(fixture.last<finish>().failure.code == code::cancelled);
  fixture.core.cancel(call, fixture.now, fixture.out);
  CHECK(fixture.finished_count() == 1);
  CHECK(fixture.core.next_deadline() > fixture.now + 1min);
}

// --- Pinned calls (addressed to one specific node) ----------------------------------------------------

TEST_CASE("a pinned call is sent only to its node") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  call_spec spec = fixture.spec(idempotency::idempotent, 10s);
  spec.pinned_node = node_number(2);
  for (int i = 0; i < 10; ++i) {
    fixture.core.begin(spec, fixture.now, fixture.out);
    CHECK(fixture.last<send_attempt>().to == node_number(2));
  }
  fixture.link_down(2, "gone");
  CHECK(fixture.sent_count() == 10);
  fixture.link_up(2);
  CHECK(fixture.sent_count() == 20);
  for (const send_attempt& sent : fixture.all<send_attempt>()) CHECK(sent.to == node_number(2));
}

TEST_CASE("a call pinned to an unknown node fails after wait_for_ready_timeout") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  call_spec spec = fixture.spec(idempotency::idempotent, 10s);
  spec.pinned_node = node_number(9);
  fixture.core.begin(spec, fixture.now, fixture.out);
  fixture.advance(2001ms);
  REQUIRE(fixture.finished_count() == 1);
  CHECK(contains(fixture.last<finish>().failure.message, ", which is not a known cluster member"));
}

// --- Client throttling --------------------------------------------------------------------------------

TEST_CASE(
    "the client throttle rejects non-critical calls to an overloaded service but still sends critical "
    "calls") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  const auto is_sent_with = [&](criticality level) {
    call_spec spec = fixture.spec();
    spec.traits.criticality = level;
    const auto before = fixture.sent_count();
    (void)fixture.core.begin(spec, fixture.now, fixture.out);
    return fixture.sent_count() > before;
  };
  const auto resolve_all = [&](auto resolve) {
    for (bool has_more = true; has_more;) {
      has_more = false;
      const auto sent = fixture.all<send_attempt>();
      fixture.out.clear();
      for (const auto& request : sent) {
        resolve(request.attempt);
        has_more = true;
      }
      fixture.advance(5ms);
    }
  };
  for (int i = 0; i < 40; ++i) {
    (void)is_sent_with(criticality::normal);
    resolve_all([&](attempt_id attempt) { fixture.reject(attempt, code::resource_exhausted); });
    (void)is_sent_with(criticality::critical);
    resolve_all([&](attempt_id attempt) { fixture.respond(attempt); });
  }
  CHECK(fixture.core.stats().throttled > 0);
  int normal = 0;
  int sheddable = 0;
  int critical = 0;
  for (int i = 0; i < 50; ++i) {
    normal += is_sent_with(criticality::normal);
    sheddable += is_sent_with(criticality::sheddable);
    critical += is_sent_with(criticality::critical);
  }
  CHECK(normal < 15);
  CHECK(sheddable < 15);
  CHECK(critical == 50);
  for (const auto& completion : fixture.all<finish>()) {
    CHECK(completion.failure.code == code::resource_exhausted);
    CHECK(contains(completion.failure.message, "client_throttle"));
  }
  fixture.advance(30s);
  CHECK(is_sent_with(criticality::normal));
}

TEST_CASE("rejections of one flow do not throttle another caller or another method") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  auto greedy = fixture.spec(idempotency::none);
  const auto is_sent = [&](call_spec spec) {
    spec.shedding_priority = 0;
    fixture.out.clear();
    (void)fixture.core.begin(spec, fixture.now, fixture.out);
    return fixture.sent_count() == 1;
  };
  int calls = 0;
  while (is_sent(greedy) && ++calls < 100)
    fixture.reject(fixture.last<send_attempt>().attempt, code::resource_exhausted);
  REQUIRE(calls < 100);
  auto other_caller = greedy;
  other_caller.origin = 7;
  CHECK(is_sent(other_caller));
  // Some of these methods share the counts of the throttled one.
  for (auto other_method = greedy; ++other_method.method.ordinal < 500;) REQUIRE(is_sent(other_method));
}

TEST_CASE("the client throttle is not triggered by lost connections, timeouts or restarting replicas") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  for (int i = 0; i < 100; ++i) {
    fixture.start_call(idempotency::none, 50ms);
    if (i % 3 == 0) fixture.reject(fixture.last<send_attempt>().attempt, code::unavailable, "restarting");
    if (i % 3 == 1) fixture.link_down(1, "reset");
    fixture.advance(60ms);
    fixture.link_up(1);
    fixture.out.clear();
  }
  CHECK(fixture.core.stats().throttled == 0);
}

TEST_CASE("a response from a node other than the attempt's target is ignored") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  fixture.start_call();
  const auto sent = fixture.last<send_attempt>();
  attempt_response forged;
  forged.from = node_id{sent.to.value + 1};
  fixture.core.on_response(sent.attempt, forged, fixture.now, fixture.out);
  CHECK(fixture.finished_count() == 0);
  CHECK(fixture.core.stats().misrouted_responses == 1);
  forged.from = sent.to;
  fixture.core.on_response(sent.attempt, forged, fixture.now, fixture.out);
  CHECK(fixture.finished_count() == 1);
}

// --- The call manager without router_core -------------------------------------------------------------

TEST_CASE("the call manager completes a call using only a service table and a peer manager") {
  components_fixture parts;
  parts.connect_nodes(1);
  const call_id call = parts.calls.begin(parts.spec(), parts.now, parts.out);
  const auto sent = actions_of_type<send_attempt>(parts.out);
  REQUIRE(sent.size() == 1);
  CHECK(parts.calls.calls_in_flight() == 1);
  CHECK(parts.calls.next_deadline() <= parts.now + 1s);
  parts.calls.on_response(sent[0].attempt, {}, parts.now, parts.out);
  CHECK(actions_of_type<finish>(parts.out).size() == 1);
  CHECK(parts.calls.calls_in_flight() == 0);
  CHECK(parts.calls.next_deadline() > parts.now + 1min);
  CHECK(parts.calls.history(call).size() == 1);
  CHECK(parts.calls.stats().calls == 1);
  CHECK(parts.calls.stats().attempts == 1);
}

TEST_CASE("a call that is pinned to an unknown node dials only that node once it appears") {
  components_fixture parts;
  call_spec spec = parts.spec();
  spec.pinned_node = node_number(3);
  parts.calls.begin(spec, parts.now, parts.out);
  for (const int number : {2, 3}) parts.calls.on_node_changed(view_of(number), parts.now, parts.out);
  REQUIRE(actions_of_type<dial>(parts.out).size() == 1);
  CHECK(actions_of_type<dial>(parts.out)[0].to == node_number(3));
  parts.calls.on_link_up(node_number(3), parts.now, parts.out);
  CHECK(actions_of_type<send_attempt>(parts.out).size() == 1);
}

TEST_CASE("parked calls are restarted when a node that hosts their service connects") {
  components_fixture parts;
  parts.calls.begin(parts.spec(), parts.now, parts.out);
  const auto add_node_and_restart = [&](const node_view& view) {
    parts.calls.on_node_changed(view, parts.now, parts.out);
    const auto before_link = actions_of_type<send_attempt>(parts.out).size();
    parts.calls.on_link_up(view.self.node, parts.now, parts.out);
    return std::pair(before_link, actions_of_type<send_attempt>(parts.out).size());
  };
  CHECK(add_node_and_restart(view_of(1, "test.Other")) == std::pair<std::size_t, std::size_t>(0, 0));
  CHECK(add_node_and_restart(view_of(2)) == std::pair<std::size_t, std::size_t>(0, 1));
  parts.calls.on_link_up(node_number(9), parts.now, parts.out);  // An unknown node is ignored.
}

TEST_CASE("losing a node affects only the calls that have an attempt on it") {
  components_fixture parts;
  parts.connect_nodes(2);
  for (int i = 0; i < 10; ++i) parts.calls.begin(parts.spec(), parts.now, parts.out);
  std::size_t attempts_on_node_1 = 0;
  for (const send_attempt& sent : actions_of_type<send_attempt>(parts.out))
    attempts_on_node_1 += sent.to == node_number(1);
  parts.calls.on_link_down(node_number(1), "reset", parts.now, parts.out);
  CHECK(actions_of_type<finish>(parts.out).size() == attempts_on_node_1);
  CHECK(parts.calls.calls_in_flight() == 10 - attempts_on_node_1);
}

TEST_CASE("a call gets no further stall hedge while it has an attempt on a responsive node") {
  components_fixture parts;
  parts.connect_nodes(3);
  parts.calls.begin(parts.spec(idempotency::idempotent), parts.now, parts.out);
  const node_id first = actions_of_type<send_attempt>(parts.out)[0].to;
  for (int i = 0; i < 2; ++i) {
    parts.calls.on_frame_received(first, parts.now);
    parts.calls.on_keepalive_timeout(first, parts.now, parts.out);
    for (const auto& pinged : actions_of_type<ping>(parts.out))
      if (pinged.to != first) parts.calls.on_pong(pinged.to, parts.now);
    parts.calls.tick(parts.now += 2ms, parts.out);
    CHECK(actions_of_type<send_attempt>(parts.out).size() == 2);
  }
  CHECK(parts.calls.stats().stall_hedges == 1);
}
