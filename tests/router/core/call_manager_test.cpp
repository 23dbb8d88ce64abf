// The life of a call from its beginning to its end, in virtual time.
#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;
using retry::attempt_outcome;
using rpc::criticality;
using rpc::idempotency;

}  // namespace

// --- An answer ----------------------------------------------------------------------------------------

TEST_CASE("an answer ends the call with its attempt as the winner, application errors included") {
  router_fixture it;
  it.connected(2);
  for (code each : {code::ok, code::not_found, code::unavailable, code::internal}) {
    const call_id call = it.call(idempotency::idempotent);
    const auto sent = it.last<send_attempt>();
    const std::size_t before = it.transmits();
    it.answer(sent.attempt, each);
    const auto done = it.last<finish>();
    CHECK(done.call == call);
    CHECK(done.winner == sent.attempt);
    CHECK(it.transmits() == before);
    const auto history = it.core.history(call);
    REQUIRE(history.size() == 1);
    CHECK(history[0].outcome == attempt_outcome::responded);
    CHECK(history[0].code == each);
  }
  CHECK(it.core.calls_under_way() == 0);
  CHECK(it.core.counted().failed == 0);
}

// --- Parked calls -------------------------------------------------------------------------------------

TEST_CASE("a call without a connected replica is parked, and resumes when a link comes up") {
  router_fixture it;
  it.appear(1);
  it.call();
  it.call();
  CHECK(it.transmits() == 0);
  it.pass(50ms);
  it.up(1);
  CHECK(it.transmits() == 2);
  CHECK(it.last<send_attempt>().remaining == 950ms);
}

TEST_CASE(
    "a call with a key waits for first links, so that a router that has just started finds the key's owner") {
  // Where the key goes when everybody is connected.
  const auto owner_of = [](std::uint64_t key) {
    router_fixture warm;
    warm.connected(3);
    auto spec = warm.spec();
    spec.affinity = key;
    (void)warm.core.begin(spec, warm.now, warm.out);
    return warm.last<send_attempt>().to;
  };
  for (std::uint64_t key = 1; key <= 20; ++key) {
    CAPTURE(key);
    router_fixture cold;
    for (int i = 1; i <= 3; ++i) cold.appear(i);
    auto spec = cold.spec();
    spec.affinity = key;
    (void)cold.core.begin(spec, cold.now, cold.out);
    const node_id owner = owner_of(key);
    for (int i = 1; i <= 3; ++i) {
      if (node_number(i) == owner) continue;
      cold.up(i);
      CHECK(cold.transmits() == 0);
    }
    cold.core.link_up(owner, cold.now, cold.out);
    REQUIRE(cold.transmits() == 1);
    CHECK(cold.last<send_attempt>().to == owner);
  }
}

TEST_CASE("a call with a key does not wait long for a link that does not come") {
  router_fixture it;
  it.appear(1);
  it.appear(2);
  auto spec = it.spec();
  // One that belongs to the second.
  for (spec.affinity = 1;; ++*spec.affinity) {
    router_fixture warm;
    warm.connected(2);
    (void)warm.core.begin(spec, warm.now, warm.out);
    if (warm.last<send_attempt>().to == node_number(2)) break;
  }
  (void)it.core.begin(spec, it.now, it.out);
  it.up(1);
  CHECK(it.transmits() == 0);
  it.pass(options{}.connect_wait_timeout + 1ms);
  REQUIRE(it.transmits() == 1);
  CHECK(it.last<send_attempt>().to == node_number(1));
}

TEST_CASE("a parked call fails at its deadline as UNAVAILABLE and names what is known") {
  router_fixture it;
  it.appear(1);
  const call_id call = it.call(idempotency::idempotent, 300ms);
  it.down(1, "connection refused");
  it.pass(299ms);
  CHECK(it.finishes() == 0);
  it.pass(1ms);
  REQUIRE(it.finishes() == 1);
  const auto done = it.last<finish>();
  CHECK(done.call == call);
  CHECK_FALSE(done.winner);
  CHECK(done.failure.code == code::unavailable);
  CHECK(contains(done.failure.message, "test.Echo"));
  CHECK(contains(done.failure.message, "could be reached"));
  CHECK(contains(done.failure.message, "1 replica is known, 0 connected"));
  CHECK(contains(done.failure.message, "connection refused"));
}

TEST_CASE("a call to a service that nobody offers fails after the patience for it, naming other services") {
  router_fixture it;
  it.appear(it.view(1, "test.Other"));
  it.call(idempotency::none, 30s);
  it.pass(1999ms);
  CHECK(it.finishes() == 0);
  it.pass(2ms);
  REQUIRE(it.finishes() == 1);
  CHECK(it.last<finish>().failure.code == code::unavailable);
  CHECK(contains(it.last<finish>().failure.message, "No replica of test.Echo is known"));
  CHECK(contains(it.last<finish>().failure.message, "test.Other"));
}

TEST_CASE("the patience for an unknown service is bounded by the deadline, and ends when a replica appears") {
  router_fixture it;
  it.call(idempotency::none, 100ms);
  it.pass(101ms);
  CHECK(it.finishes() == 1);
  it.call(idempotency::none, 30s);
  it.pass(1s);
  it.appear(1);
  it.pass(5s);
  CHECK(it.finishes() == 1);
  it.up(1);
  CHECK(it.transmits() == 1);
}

// --- Deadlines and cancellation -----------------------------------------------------------------------

TEST_CASE("at its deadline a call ends as DEADLINE_EXCEEDED and its attempts are withdrawn") {
  router_fixture it;
  it.connected(1);
  const call_id call = it.call(idempotency::none, 80ms);
  it.pass(79ms);
  CHECK(it.finishes() == 0);
  it.pass(1ms);
  REQUIRE(it.finishes() == 1);
  CHECK(it.last<finish>().failure.code == code::deadline_exceeded);
  CHECK(contains(it.last<finish>().failure.message, "No answer from test.Echo came in time"));
  CHECK(it.last<cancel_attempt>().attempt == it.last<send_attempt>().attempt);
  CHECK(it.core.history(call)[0].ended == it.now);
  it.answer(it.last<send_attempt>().attempt);
  CHECK(it.finishes() == 1);
}

TEST_CASE(
    "a call that had little more time than is usual says nothing of its replica, one that had more does") {
  // The share that the slower of two replicas still gets, after it let one call expire.
  const auto share_after = [](duration patience) {
    router_fixture it;
    know_replicas(it, 2);
    it.call(idempotency::none, patience);
    const node_id late = it.last<send_attempt>().to;
    it.pass(patience + 1ms);
    int again = 0;
    for (int i = 0; i < 20; ++i) {
      it.call();
      again += it.last<send_attempt>().to == late;
      it.pass(1ms);
      it.answer(it.last<send_attempt>().attempt);
    }
    return again;
  };
  CHECK(share_after(1500us) > 5);
  CHECK(share_after(100ms) == 0);
}

TEST_CASE("a deadline is never early, and late by a tick at most") {
  router_fixture it;
  it.connected(1);
  it.now += 300us;
  const time_point deadline = it.now + 10'450us;
  it.call(idempotency::none, 10'450us);
  while (it.finishes() == 0) {
    it.now = it.core.next_deadline();
    it.core.tick(it.now, it.out);
  }
  CHECK(it.now >= deadline);
  CHECK(it.now <= deadline + 1ms);
}

TEST_CASE("a call whose deadline has passed ends at once without an attempt") {
  router_fixture it;
  it.connected(1);
  it.call(idempotency::idempotent, 0s);
  CHECK(it.transmits() == 0);
  CHECK(it.last<finish>().failure.code == code::deadline_exceeded);
}

TEST_CASE("a cancelled call withdraws its attempts and ends as CANCELLED") {
  router_fixture it;
  it.connected(1);
  const call_id call = it.call();
  it.core.cancel(call, it.now, it.out);
  CHECK(it.last<cancel_attempt>().attempt == it.last<send_attempt>().attempt);
  CHECK(it.last<finish>().failure.code == code::cancelled);
  it.core.cancel(call, it.now, it.out);
  CHECK(it.finishes() == 1);
  CHECK(it.core.next_deadline() == never);
}

// --- Pinned calls -------------------------------------------------------------------------------------

TEST_CASE("a pinned call goes to its node and to nobody else") {
  router_fixture it;
  it.connected(3);
  call_spec spec = it.spec(idempotency::idempotent, 10s);
  spec.pinned_node = node_number(2);
  for (int i = 0; i < 10; ++i) {
    it.core.begin(spec, it.now, it.out);
    CHECK(it.last<send_attempt>().to == node_number(2));
  }
  it.down(2, "gone");
  CHECK(it.transmits() == 10);
  it.up(2);
  CHECK(it.transmits() == 20);
  for (const send_attempt& each : it.all<send_attempt>()) CHECK(each.to == node_number(2));
}

TEST_CASE("a call pinned to a node that is not known fails after the patience for it") {
  router_fixture it;
  it.connected(1);
  call_spec spec = it.spec(idempotency::idempotent, 10s);
  spec.pinned_node = node_number(9);
  it.core.begin(spec, it.now, it.out);
  it.pass(2001ms);
  REQUIRE(it.finishes() == 1);
  CHECK(contains(it.last<finish>().failure.message, "alone, which is not there"));
}

// --- The throttle -------------------------------------------------------------------------------------

TEST_CASE("a service that refuses nearly everything for overload gets fewer calls, the critical ones last") {
  router_fixture it;
  it.connected(3);
  const auto call_as = [&](criticality what) {
    call_spec spec = it.spec();
    spec.traits.criticality = what;
    const auto before = it.transmits();
    (void)it.core.begin(spec, it.now, it.out);
    return it.transmits() > before;
  };
  const auto answer_all = [&](auto how) {
    for (bool more = true; more;) {
      more = false;
      const auto sent = it.all<send_attempt>();
      it.out.clear();
      for (const auto& each : sent) {
        how(each.attempt);
        more = true;
      }
      it.pass(5ms);
    }
  };
  for (int i = 0; i < 40; ++i) {
    (void)call_as(criticality::normal);
    answer_all([&](attempt_id attempt) { it.refuse(attempt, code::resource_exhausted); });
    (void)call_as(criticality::critical);
    answer_all([&](attempt_id attempt) { it.answer(attempt); });
  }
  CHECK(it.core.counted().throttled > 0);
  int normal = 0;
  int sheddable = 0;
  int critical = 0;
  for (int i = 0; i < 50; ++i) {
    normal += call_as(criticality::normal);
    sheddable += call_as(criticality::sheddable);
    critical += call_as(criticality::critical);
  }
  CHECK(normal < 15);
  CHECK(sheddable < 15);
  CHECK(critical == 50);
  for (const auto& done : it.all<finish>()) {
    CHECK(done.failure.code == code::resource_exhausted);
    CHECK(contains(done.failure.message, "client_throttle"));
  }
  it.pass(30s);
  CHECK(call_as(criticality::normal));
}

TEST_CASE("the rejections of one flow do not throttle another caller or another method") {
  router_fixture fixture;
  fixture.connected(1);
  auto greedy = fixture.spec(idempotency::none);
  const auto is_sent = [&](call_spec spec) {
    spec.shedding_priority = 0;
    fixture.out.clear();
    (void)fixture.core.begin(spec, fixture.now, fixture.out);
    return fixture.transmits() == 1;
  };
  int calls = 0;
  while (is_sent(greedy) && ++calls < 100)
    fixture.refuse(fixture.last<send_attempt>().attempt, code::resource_exhausted);
  REQUIRE(calls < 100);
  auto other_caller = greedy;
  other_caller.origin = 7;
  CHECK(is_sent(other_caller));
  auto other_method = greedy;
  ++other_method.method.ordinal;
  CHECK(is_sent(other_method));
}

TEST_CASE("replicas that are dead, broken or restarting throttle nobody") {
  router_fixture it;
  it.connected(1);
  for (int i = 0; i < 100; ++i) {
    it.call(idempotency::none, 50ms);
    if (i % 3 == 0) it.refuse(it.last<send_attempt>().attempt, code::unavailable, "restarting");
    if (i % 3 == 1) it.down(1, "reset");
    it.pass(60ms);
    it.up(1);
    it.out.clear();
  }
  CHECK(it.core.counted().throttled == 0);
}

TEST_CASE("an answer by another node than was asked is none") {
  router_fixture it;
  it.connected(2);
  it.call();
  const auto sent = it.last<send_attempt>();
  attempt_response forged;
  forged.from = node_id{sent.to.value + 1};
  it.core.answered(sent.attempt, forged, it.now, it.out);
  CHECK(it.finishes() == 0);
  CHECK(it.core.counted().misrouted_responses == 1);
  forged.from = sent.to;
  it.core.answered(sent.attempt, forged, it.now, it.out);
  CHECK(it.finishes() == 1);
}

// --- Without a router ---------------------------------------------------------------------------------

TEST_CASE("a call book needs no more than services and links that it can ask") {
  parts_fixture parts;
  parts.connected(1);
  const call_id call = parts.calls.begin(parts.spec(), parts.now, parts.out);
  const auto sent = all_of<send_attempt>(parts.out);
  REQUIRE(sent.size() == 1);
  CHECK(parts.calls.under_way() == 1);
  CHECK(parts.calls.next_deadline() <= parts.now + 1s);
  parts.calls.answered(sent[0].attempt, {}, parts.now, parts.out);
  CHECK(all_of<finish>(parts.out).size() == 1);
  CHECK(parts.calls.under_way() == 0);
  CHECK(parts.calls.next_deadline() == never);
  CHECK(parts.calls.history(call).size() == 1);
  CHECK(parts.calls.counted().calls == 1);
  CHECK(parts.calls.counted().attempts == 1);
}

TEST_CASE("a node is awaited while a call that is for it alone is parked") {
  parts_fixture parts;
  call_spec spec = parts.spec();
  spec.pinned_node = node_number(3);
  parts.calls.begin(spec, parts.now, parts.out);
  CHECK(parts.calls.is_awaited(node_number(3)));
  CHECK_FALSE(parts.calls.is_awaited(node_number(2)));
  parts.connected(3);
  parts.calls.restart_parked(node_number(3), parts.now, parts.out);
  CHECK(all_of<send_attempt>(parts.out).size() == 1);
  CHECK_FALSE(parts.calls.is_awaited(node_number(3)));
}

TEST_CASE("parked calls begin anew when a node takes calls that offers a service of theirs") {
  parts_fixture parts;
  parts.calls.begin(parts.spec(), parts.now, parts.out);
  const auto restart = [&](const node_view& view) {
    parts.links.node_changed(view, parts.now, parts.out);
    parts.calls.restart_parked(view.self.node, parts.now, parts.out);
    const auto before_link = all_of<send_attempt>(parts.out).size();
    parts.links.link_up(view.self.node, parts.now);
    parts.calls.restart_parked(view.self.node, parts.now, parts.out);
    return std::pair(before_link, all_of<send_attempt>(parts.out).size());
  };
  CHECK(restart(view_of(1, "test.Other")) == std::pair<std::size_t, std::size_t>(0, 0));
  CHECK(restart(view_of(2)) == std::pair<std::size_t, std::size_t>(0, 1));
  parts.calls.restart_parked(node_number(9), parts.now, parts.out);  // nobody
}

TEST_CASE("of the calls under way only those with an attempt on the node lose one") {
  parts_fixture parts;
  parts.connected(2);
  for (int i = 0; i < 10; ++i) parts.calls.begin(parts.spec(), parts.now, parts.out);
  std::size_t there = 0;
  for (const send_attempt& each : all_of<send_attempt>(parts.out)) there += each.to == node_number(1);
  parts.calls.lose_attempts_on(node_number(1), "reset", parts.now, parts.out);
  CHECK(all_of<finish>(parts.out).size() == there);
  CHECK(parts.calls.under_way() == 10 - there);
}

TEST_CASE("a call gets no further backup while an attempt of it is somewhere else") {
  parts_fixture parts;
  parts.connected(3);
  parts.calls.begin(parts.spec(idempotency::idempotent), parts.now, parts.out);
  const node_id first = all_of<send_attempt>(parts.out)[0].to;
  parts.links.fell_silent(first);
  for (int i = 0; i < 2; ++i) {
    parts.calls.back_up_attempts_on(first, parts.now, parts.out);
    CHECK(all_of<send_attempt>(parts.out).size() == 2);
  }
  CHECK(parts.calls.counted().stall_hedges == 1);
}
