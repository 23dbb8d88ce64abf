// Tests for hedging, which sends a second attempt while the first is still in flight. There are two kinds. A
// stall hedge is sent by default if an attempt appears to be stuck. An ordinary hedge is sent once an attempt
// exceeds the method's p95 latency, but only if the method opts in.
#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;
using rpc::hedging;
using rpc::idempotency;
using rpc::retry_advice;

call_spec hedged_spec(const router_fixture& fixture, idempotency method_idempotency = idempotency::read_only,
                      duration timeout = 2s) {
  call_spec spec = fixture.spec(method_idempotency, timeout);
  spec.traits.hedge = hedging::on;
  return spec;
}

/// Completes `calls` calls of about 10 ms each, so that the router learns the method's latency.
void warm_up(router_fixture& fixture, int calls = 300, const rpc::load_report* load = nullptr) {
  for (int i = 0; i < calls; ++i) {
    (void)fixture.core.begin(hedged_spec(fixture), fixture.now, fixture.out);
    fixture.advance(i % 20 == 0 ? 11ms : 10ms);
    fixture.respond(fixture.last<send_attempt>().attempt, code::ok, load);
    fixture.out.clear();
  }
}

}  // namespace

// --- Stall hedges -------------------------------------------------------------------------------------

TEST_CASE("a stalled read gets one stall hedge on another replica and the first response wins") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  const call_id call = fixture.start_call(idempotency::read_only, 3s);
  const auto first = fixture.last<send_attempt>();
  fixture.advance(999ms);
  CHECK(fixture.sent_count() == 1);
  fixture.advance(2ms);
  REQUIRE(fixture.sent_count() == 2);
  const auto second = fixture.last<send_attempt>();
  CHECK(second.call == call);
  CHECK(second.to != first.to);
  CHECK(second.number == 2);
  CHECK(fixture.core.stats().stall_hedges == 1);
  fixture.advance(600ms);
  CHECK(fixture.sent_count() == 2);
  SUBCASE("the first attempt is cancelled if the stall hedge responds first") {
    fixture.respond(second.attempt);
    CHECK(fixture.last<finish>().winner == second.attempt);
    CHECK(fixture.last<cancel_attempt>().attempt == first.attempt);
    CHECK(fixture.last<cancel_attempt>().to == first.to);
  }
  SUBCASE("the stall hedge is cancelled if the first attempt responds first") {
    fixture.respond(first.attempt);
    CHECK(fixture.last<finish>().winner == first.attempt);
    CHECK(fixture.last<cancel_attempt>().attempt == second.attempt);
  }
  SUBCASE("a lost stall hedge is replaced") {
    fixture.core.on_link_down(second.to, "", fixture.now, fixture.out);
    REQUIRE(fixture.sent_count() == 3);
    CHECK(fixture.last<send_attempt>().to != first.to);
    fixture.respond(fixture.last<send_attempt>().attempt);
    CHECK(fixture.finished_count() == 1);
  }
  SUBCASE("the stall hedge continues if the first attempt is lost") {
    fixture.core.on_link_down(first.to, "", fixture.now, fixture.out);
    fixture.respond(second.attempt);
    CHECK(fixture.finished_count() == 1);
    CHECK(fixture.last<finish>().winner == second.attempt);
  }
}

TEST_CASE("a call whose stall hedge also stalls gets a third attempt but not a fourth") {
  router_fixture fixture;
  fixture.connect_nodes(5);
  const call_id call = fixture.start_call(idempotency::read_only, 4s);
  fixture.advance(3500ms);
  REQUIRE(fixture.sent_count() == 3);
  const auto sent = fixture.all<send_attempt>();
  CHECK(sent[2].to != sent[0].to);
  CHECK(sent[2].to != sent[1].to);
  fixture.respond(sent[2].attempt);
  CHECK(fixture.last<finish>().winner == sent[2].attempt);
  CHECK(fixture.last<finish>().call == call);
}

TEST_CASE("hedges stop while calls stall at all replicas, and resume after the recovery") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  const auto count_hedges_of_stalled_calls = [&](int calls) {
    const auto before = fixture.core.stats().stall_hedges;
    for (int i = 0; i < calls; ++i) {
      fixture.start_call(idempotency::read_only, 3s);
      fixture.advance(20ms);
    }
    return fixture.core.stats().stall_hedges - before;
  };
  CHECK(count_hedges_of_stalled_calls(100) > 0);
  CHECK(count_hedges_of_stalled_calls(500) == 0);
  fixture.advance(3s);
  warm_up(fixture, 100);
  CHECK(count_hedges_of_stalled_calls(20) > 0);
}

TEST_CASE("a slow call is not hedged while its replica keeps responding to other calls") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  const rpc::load_report normal_load{
      .in_flight = 2, .caller_in_flight = 2, .workers = 1, .recent = {.service_time = 10ms}};
  warm_up(fixture, 300, &normal_load);
  fixture.start_call(idempotency::read_only, 9s);
  const auto slow_attempt = fixture.last<send_attempt>();
  fixture.out.clear();
  const auto serve_other_calls = [&](duration length) {
    for (const time_point end = fixture.now + length; fixture.now < end;) {
      call_spec pinned_spec = fixture.spec(idempotency::none, 1s);
      pinned_spec.pinned_node = slow_attempt.to;
      fixture.core.begin(pinned_spec, fixture.now, fixture.out);
      const auto other = fixture.last<send_attempt>();
      fixture.advance(10ms);
      fixture.respond(other.attempt, code::ok, &normal_load);
    }
  };
  serve_other_calls(2s);
  CHECK(fixture.core.stats().stall_hedges == 0);
  SUBCASE("the call is hedged after a third of its timeout") {
    serve_other_calls(1500ms);
    CHECK(fixture.core.stats().stall_hedges == 1);
  }
  SUBCASE("the call is hedged once the replica stops responding") {
    fixture.advance(200ms);
    CHECK(fixture.core.stats().stall_hedges == 1);
    CHECK(fixture.last<send_attempt>().to != slow_attempt.to);
  }
}

TEST_CASE("the stall hedge delay follows the measured p99 between 20 ms and a third of the remaining time") {
  const auto stall_hedge_delay = [](duration latency, duration timeout) {
    router_fixture fixture;
    fixture.connect_nodes(2);
    for (int i = 0; i < 200; ++i) {
      fixture.start_call(idempotency::read_only, 10s);
      fixture.advance(latency);
      fixture.respond(fixture.last<send_attempt>().attempt);
      fixture.out.clear();
    }
    fixture.start_call(idempotency::read_only, timeout);
    const time_point start = fixture.now;
    while (fixture.sent_count() == 1) {
      fixture.now = fixture.core.next_deadline();
      fixture.core.tick(fixture.now, fixture.out);
    }
    return fixture.now - start;
  };
  CHECK(stall_hedge_delay(1ms, 3s) <= 21ms);
  CHECK(stall_hedge_delay(1ms, 3s) >= 20ms);
  const duration delay = stall_hedge_delay(50ms, 3s);
  CHECK(delay >= 180ms);
  CHECK(delay <= 300ms);
  CHECK(stall_hedge_delay(50ms, 150ms) <= 51ms);
}

TEST_CASE("an overdue call with two attempts on an unresponsive node ends once") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  (void)fixture.start_call(idempotency::read_only, 3s);
  node_view restarted = fixture.view(1);
  ++restarted.self.epoch.value;
  fixture.update_node(restarted);
  fixture.advance(1500ms);
  REQUIRE(fixture.core.attempts_on(node_number(1)).size() == 2);
  fixture.core.on_keepalive_timeout(node_number(1), fixture.now + 2s, fixture.out);
  CHECK(fixture.finished_count() == 1);
}

TEST_CASE("a call gets one attempt beyond max_attempts if all replicas it tried are unresponsive") {
  router_fixture fixture;
  fixture.connect_nodes(6);
  (void)fixture.start_call(idempotency::idempotent, 3s);
  for (std::size_t attempts = 2; attempts <= 4; ++attempts) {
    fixture.time_out(fixture.last<send_attempt>().to);
    REQUIRE(fixture.sent_count() == attempts);
  }
  fixture.core.on_keepalive_timeout(fixture.last<send_attempt>().to, fixture.now, fixture.out);
  fixture.advance(1s);
  CHECK(fixture.sent_count() == 4);
  fixture.respond(fixture.last<send_attempt>().attempt);
  CHECK(fixture.last<finish>().winner == fixture.last<send_attempt>().attempt);
}

TEST_CASE("a non-idempotent call never gets a stall hedge") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  fixture.start_call(idempotency::none, 10s);
  fixture.core.on_keepalive_timeout(fixture.last<send_attempt>().to, fixture.now, fixture.out);
  fixture.advance(11s);
  CHECK(fixture.sent_count() == 1);
  CHECK(fixture.last<finish>().failure.code == code::deadline_exceeded);
}

TEST_CASE("a method that disables stall hedging is hedged only if its replica becomes unresponsive") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  auto long_poll = fixture.spec(idempotency::read_only, 10s);
  SUBCASE("stall hedging is off") { long_poll.traits.hedge_on_stall = rpc::stall_hedging::off; }
  SUBCASE("the method is a long poll") { long_poll.traits.is_long_poll = true; }
  fixture.core.begin(long_poll, fixture.now, fixture.out);
  fixture.advance(5s);
  CHECK(fixture.sent_count() == 1);
  fixture.time_out(fixture.last<send_attempt>().to);
  CHECK(fixture.sent_count() == 2);
}

TEST_CASE("an idempotent write is hedged only on request") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  auto write = fixture.spec(idempotency::idempotent, 10s);
  std::size_t attempts = 2;
  SUBCASE("by default") { attempts = 1; }
  SUBCASE("with hedgeOnStall") { write.traits.hedge_on_stall = rpc::stall_hedging::on; }
  SUBCASE("with hedge") { write.traits.hedge = hedging::on; }
  fixture.core.begin(write, fixture.now, fixture.out);
  fixture.advance(1500ms);
  CHECK(fixture.sent_count() == attempts);
}

TEST_CASE("an idempotent write fails over from a frozen replica, and is not hedged after that") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  fixture.start_call(idempotency::idempotent, 10s);
  fixture.core.on_keepalive_timeout(fixture.last<send_attempt>().to, fixture.now, fixture.out);
  fixture.advance(5s);
  CHECK(fixture.sent_count() == 2);
  fixture.core.on_keepalive_timeout(fixture.last<send_attempt>().to, fixture.now, fixture.out);
  CHECK(fixture.sent_count() == 3);
}

TEST_CASE("a call continues without a stall hedge if the retry budget is exhausted") {
  options config;
  config.retry_tuning.initial_budget = 0;
  config.retry.budget_ratio = 0;
  config.retry_tuning.budget_per_second = 0;
  router_fixture fixture(config);
  fixture.connect_nodes(2);
  fixture.start_call(idempotency::read_only, 3s);
  fixture.advance(2s);
  CHECK(fixture.sent_count() == 1);
  CHECK(fixture.core.stats().budget_exhausted > 0);
  fixture.respond(fixture.last<send_attempt>().attempt);
  CHECK(fixture.finished_count() == 1);
  CHECK(fixture.core.stats().failed == 0);
}

TEST_CASE("a stall hedge is deferred until another replica is available") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  fixture.start_call(idempotency::read_only, 6s);
  fixture.advance(3s);
  CHECK(fixture.sent_count() == 1);
  fixture.add_node(2);
  fixture.link_up(2);
  fixture.advance(30ms);
  CHECK(fixture.sent_count() == 2);
}

// --- Hedges -------------------------------------------------------------------------------------------

TEST_CASE("a call with hedging enabled is hedged on another replica once it exceeds the p95 latency") {
  router_fixture fixture;
  fixture.connect_nodes(4);
  warm_up(fixture);
  const auto before = fixture.core.stats().hedges;
  const double budget = fixture.core.retry_budget(fixture.echo, fixture.now);
  (void)fixture.core.begin(hedged_spec(fixture), fixture.now, fixture.out);
  fixture.advance(9ms);
  CHECK(fixture.sent_count() == 1);
  fixture.advance(16ms);
  REQUIRE(fixture.sent_count() == 2);
  const auto sent = fixture.all<send_attempt>();
  CHECK(sent[0].call == sent[1].call);
  CHECK(sent[0].to != sent[1].to);
  CHECK(fixture.core.stats().hedges == before + 1);
  CHECK(fixture.core.retry_budget(fixture.echo, fixture.now) < budget - .5);
  SUBCASE("the first attempt is cancelled if the hedge responds first") {
    fixture.respond(sent[1].attempt);
    CHECK(fixture.last<finish>().winner == sent[1].attempt);
    CHECK(fixture.last<cancel_attempt>().attempt == sent[0].attempt);
    CHECK(recorded_call(fixture, sent[1].call).attempts[1].hedge == hedge_reason::slow);
  }
  SUBCASE("the hedge is cancelled if the first attempt responds first") {
    fixture.respond(sent[0].attempt);
    CHECK(fixture.last<finish>().winner == sent[0].attempt);
    CHECK(fixture.last<cancel_attempt>().attempt == sent[1].attempt);
  }
  SUBCASE("the first attempt continues if the hedge is rejected") {
    fixture.reject(sent[1].attempt, code::resource_exhausted);
    CHECK(fixture.sent_count() == 2);
    fixture.respond(sent[0].attempt);
    CHECK(fixture.last<finish>().winner == sent[0].attempt);
  }
  SUBCASE("a call gets no second hedge but gets a stall hedge if both attempts stall") {
    fixture.advance(10ms);
    CHECK(fixture.core.stats().hedges == before + 1);
    fixture.advance(200ms);
    CHECK(fixture.core.stats().hedges == before + 1);
    CHECK(fixture.core.stats().stall_hedges == 1);
  }
}

TEST_CASE(
    "a hedge is sent only for a method that enables hedging, is safe to retry, and has a measured latency") {
  router_fixture fixture;
  fixture.connect_nodes(4);
  SUBCASE("the method has not enabled hedging") {
    warm_up(fixture);
    const auto before = fixture.core.stats().hedges;
    fixture.start_call(idempotency::read_only, 2s);
    fixture.advance(30ms);
    CHECK(fixture.core.stats().hedges == before);
  }
  SUBCASE("the method enables hedging but is non-idempotent") {
    warm_up(fixture);
    const auto before = fixture.core.stats().hedges;
    (void)fixture.core.begin(hedged_spec(fixture, idempotency::none), fixture.now, fixture.out);
    fixture.advance(1s);
    CHECK(fixture.sent_count() == 1);
    CHECK(fixture.core.stats().hedges == before);
  }
  SUBCASE("the method's latency has not been measured") {
    (void)fixture.core.begin(hedged_spec(fixture), fixture.now, fixture.out);
    fixture.advance(500ms);
    CHECK(fixture.sent_count() == 1);
  }
}

TEST_CASE("at most one call in fifty is hedged even if all calls are slow") {
  router_fixture fixture;
  fixture.connect_nodes(4);
  warm_up(fixture);
  const auto before = fixture.core.stats();
  for (int i = 0; i < 1000; ++i) {
    (void)fixture.core.begin(hedged_spec(fixture), fixture.now, fixture.out);
    fixture.advance(40ms);
    for (const auto& sent : fixture.all<send_attempt>()) fixture.respond(sent.attempt);
    fixture.out.clear();
  }
  const auto hedges = fixture.core.stats().hedges - before.hedges;
  CHECK(hedges > 0);
  CHECK(hedges <= 20 + 20);  // 2% of 1,000 calls, plus hedge budget left from the warm-up
}

TEST_CASE("hedging is disabled while more than a quarter of the replicas are overloaded") {
  router_fixture fixture;
  fixture.connect_nodes(4);
  warm_up(fixture);
  const auto hedges_for_slow_call = [&] {
    const auto before = fixture.core.stats().hedges;
    (void)fixture.core.begin(hedged_spec(fixture), fixture.now, fixture.out);
    fixture.advance(25ms);
    const auto hedge_count = fixture.core.stats().hedges - before;
    fixture.core.cancel(fixture.last<send_attempt>().call, fixture.now, fixture.out);
    return hedge_count;
  };
  CHECK(hedges_for_slow_call() == 1);
  warm_up(fixture);
  // Every replica reports a queue delay that exceeds its service time.
  rpc::load_report busy_load;
  busy_load.recent.queue_delay = 30ms;
  busy_load.recent.service_time = 10ms;
  warm_up(fixture, 50, &busy_load);
  CHECK(hedges_for_slow_call() == 0);
  fixture.advance(3s);
  warm_up(fixture, 50);
  CHECK(hedges_for_slow_call() == 1);
}

TEST_CASE("do-not-retry advice does not end a call while another attempt is in flight") {
  router_fixture fixture;
  fixture.connect_nodes(4);
  warm_up(fixture);
  (void)fixture.core.begin(hedged_spec(fixture), fixture.now, fixture.out);
  fixture.advance(25ms);
  const auto sent = fixture.all<send_attempt>();
  REQUIRE(sent.size() == 2);
  fixture.reject_no_retry(sent[1].attempt);
  CHECK(fixture.finished_count() == 0);
  SUBCASE("the other attempt succeeds") {
    fixture.respond(sent[0].attempt);
    CHECK(fixture.last<finish>().winner == sent[0].attempt);
    CHECK(fixture.last<finish>().advice == retry_advice::may_retry);
  }
  SUBCASE("the other attempt is lost") {
    fixture.crash(sent[0].to);
    CHECK(fixture.finished_count() == 0);
    // The call is retried despite the earlier do-not-retry advice, because only one replica gave that advice
    // and the others still accept calls.
    REQUIRE(fixture.sent_count() == 3);
    fixture.respond(fixture.last<send_attempt>().attempt);
    CHECK(fixture.last<finish>().advice == retry_advice::may_retry);
  }
}
