// Tests for the retry rules, grouped by the outcome of the failed attempt.
#include <algorithm>
#include <map>
#include <set>

#include <doctest/doctest.h>

#include "router/calls/attempt_format.hpp"
#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;
using rpc::attempt_outcome;
using rpc::idempotency;
using rpc::retry_advice;

/// Completes 30 calls of 20 ms each, so that the router learns the service time. The router needs it to
/// compute the load at which a busy replica should return a request unexecuted (the redirect threshold).
/// Returns the load report that the replicas sent.
rpc::load_report warm_up_with_slow_calls(router_fixture& fixture) {
  rpc::load_report load;
  load.in_flight = 1;
  load.workers = 1;
  load.recent.service_time = 20ms;
  for (int i = 0; i < 30; ++i) {
    fixture.start_call();
    const auto sent = fixture.last<send_attempt>();
    fixture.advance(20ms);
    fixture.respond(sent.attempt, code::ok, &load);
  }
  return load;
}

}  // namespace

// --- Unsent and redirected attempts -------------------------------------------------------------------

TEST_CASE(
    "an unsent attempt is retried immediately on another replica at no budget cost even if non-idempotent") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  const double budget = fixture.core.retry_budget(fixture.echo, fixture.now);
  std::set<node_id> tried;
  fixture.start_call(idempotency::none);
  for (int i = 0; i < 3; ++i) {
    const auto sent = fixture.last<send_attempt>();
    tried.insert(sent.to);
    fixture.core.on_send_failed(sent.attempt, "link full", fixture.now, fixture.out);
  }
  CHECK(tried.size() == 3);
  CHECK(fixture.core.retry_budget(fixture.echo, fixture.now) >= budget);
  SUBCASE("the call backs off once all replicas have been tried") {
    CHECK(fixture.sent_count() == 3);
    CHECK(fixture.finished_count() == 0);
    fixture.advance(20ms);
    CHECK(fixture.sent_count() > 3);
  }
  SUBCASE("the call is retried until its deadline without running out of attempt numbers") {
    while (fixture.finished_count() == 0) {
      fixture.now = fixture.core.next_deadline();
      fixture.core.tick(fixture.now, fixture.out);
      if (fixture.finished_count() == 0 && fixture.last<send_attempt>().attempt.value != 0)
        fixture.core.on_send_failed(fixture.last<send_attempt>().attempt, "link full", fixture.now,
                                    fixture.out);
    }
    CHECK(fixture.last<finish>().failure.code == code::unavailable);
    CHECK(fixture.sent_count() > 8);
    CHECK(fixture.sent_count() < 200);
    for (const send_attempt& sent : fixture.all<send_attempt>()) CHECK(sent.number <= 15);
  }
}

TEST_CASE("a redirected call is resent immediately at no budget cost and cannot be redirected again") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  const rpc::load_report normal_load = warm_up_with_slow_calls(fixture);
  fixture.out.clear();
  const call_id call = fixture.start_call(idempotency::none);
  const double budget = fixture.core.retry_budget(fixture.echo, fixture.now);
  const auto first = fixture.last<send_attempt>();
  REQUIRE(first.redirect_threshold > 0);
  rpc::load_report high_load = normal_load;
  high_load.in_flight = first.redirect_threshold + 10;
  fixture.redirect(first.attempt, high_load);
  REQUIRE(fixture.sent_count() == 2);
  const auto second = fixture.last<send_attempt>();
  CHECK(second.to != first.to);
  CHECK(second.redirect_threshold == 0);
  // The busy replica returned the request unexecuted. Resending it is not a retry, so the attempt number is
  // unchanged.
  CHECK(second.number == 1);
  CHECK(second.attempt != first.attempt);
  CHECK(fixture.core.retry_budget(fixture.echo, fixture.now) == doctest::Approx(budget));
  CHECK(fixture.core.stats().redirects == 1);
  CHECK(fixture.core.stats().failovers == 0);

  SUBCASE("the call is not recorded as retried") {
    fixture.respond(second.attempt, code::ok, &normal_load);
    REQUIRE(fixture.finished_count() == 1);
    CHECK(fixture.core.history(call)[0].outcome == attempt_outcome::redirected);
    for (const recent_call* recorded : fixture.core.recent().list({}, 100))
      CHECK(recorded->record_reason != recent_call::reason::retried);
  }
  SUBCASE("the redirect does not count against max_attempts") {
    fixture.reject(second.attempt, code::resource_exhausted);
    REQUIRE(fixture.sent_count() == 3);
    CHECK(fixture.last<send_attempt>().number == 2);
    fixture.reject(fixture.last<send_attempt>().attempt, code::resource_exhausted);
    fixture.advance(100ms);
    REQUIRE(fixture.sent_count() == 4);
    fixture.reject(fixture.last<send_attempt>().attempt, code::resource_exhausted);
    REQUIRE(fixture.finished_count() == 1);
    CHECK(contains(fixture.last<finish>().failure.message, "all 3 attempts failed"));
  }
  SUBCASE("a second redirect is treated as a rejection") {
    fixture.redirect(second.attempt, high_load);
    CHECK(fixture.core.stats().redirects == 1);
    CHECK(fixture.core.history(call)[1].outcome == attempt_outcome::rejected);
  }
}

TEST_CASE("a pinned call or a call to its key's owner does not allow redirects") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  warm_up_with_slow_calls(fixture);
  call_spec pinned = fixture.spec();
  pinned.pinned_node = node_number(1);
  fixture.core.begin(pinned, fixture.now, fixture.out);
  CHECK(fixture.last<send_attempt>().redirect_threshold == 0);
  call_spec keyed = fixture.spec();
  keyed.affinity = 77;
  fixture.core.begin(keyed, fixture.now, fixture.out);
  CHECK(fixture.last<send_attempt>().redirect_threshold == 0);
}

// --- Rejected attempts --------------------------------------------------------------------------------

TEST_CASE(
    "the first retry after a rejection is free and later retries back off and use the budget up to "
    "max_attempts") {
  router_fixture fixture;
  fixture.connect_nodes(5);
  const call_id call = fixture.start_call(idempotency::none);
  const double budget = fixture.core.retry_budget(fixture.echo, fixture.now);
  fixture.reject(fixture.last<send_attempt>().attempt, code::resource_exhausted);
  CHECK(fixture.sent_count() == 2);
  CHECK(fixture.core.retry_budget(fixture.echo, fixture.now) == doctest::Approx(budget));
  fixture.reject(fixture.last<send_attempt>().attempt, code::resource_exhausted);
  CHECK(fixture.sent_count() == 2);
  CHECK(fixture.core.retry_budget(fixture.echo, fixture.now) == doctest::Approx(budget - 1));
  fixture.advance(6ms);
  REQUIRE(fixture.sent_count() == 3);
  fixture.reject(fixture.last<send_attempt>().attempt, code::resource_exhausted, "too busy");
  REQUIRE(fixture.finished_count() == 1);
  const auto completion = fixture.last<finish>();
  CHECK(completion.failure.code == code::resource_exhausted);
  CHECK(contains(completion.failure.message, "all 3 attempts failed"));
  CHECK(contains(completion.failure.message, "too busy"));
  const auto history = fixture.core.history(call);
  REQUIRE(history.size() == 3);
  CHECK(std::set<node_id>{history[0].node, history[1].node, history[2].node}.size() == 3);
  CHECK(fixture.core.stats().failovers == 2);
}

TEST_CASE("a call that the only replica rejects is retried after a backoff") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  fixture.start_call(idempotency::idempotent);
  fixture.reject(fixture.last<send_attempt>().attempt, code::unavailable, "starting");
  CHECK(fixture.sent_count() == 1);
  fixture.advance(6ms);
  CHECK(fixture.sent_count() == 2);
}

TEST_CASE("even non-idempotent calls wait while the only replica restarts") {
  for (const idempotency method_idempotency : {idempotency::none, idempotency::idempotent}) {
    router_fixture fixture;
    fixture.connect_nodes(1);
    (void)fixture.core.begin(fixture.spec(method_idempotency, 5s), fixture.now, fixture.out);
    const double budget = fixture.core.retry_budget(fixture.echo, fixture.now);
    std::size_t rejections = 0;
    const time_point restart_end = fixture.now + 1500ms;
    while (fixture.now < restart_end) {
      const auto sent = fixture.all<send_attempt>();
      if (sent.size() > rejections) {
        ++rejections;
        fixture.reject(sent.back().attempt, code::unavailable, "the service is restarting");
        if (rejections == 1)
          CHECK(fixture.core.retry_budget(fixture.echo, fixture.now) == doctest::Approx(budget));
        if (rejections == 2)
          CHECK(fixture.core.retry_budget(fixture.echo, fixture.now) ==
                doctest::Approx(budget - 1).epsilon(.001));
      }
      fixture.advance(1ms);
    }
    CHECK(rejections > 5);
    CHECK(rejections < 40);
    CHECK(fixture.finished_count() == 0);
    fixture.advance(250ms);
    CHECK(fixture.sent_count() == rejections + 1);
    fixture.respond(fixture.last<send_attempt>().attempt);
    CHECK(fixture.last<finish>().winner == fixture.last<send_attempt>().attempt);
    for (const auto& sent : fixture.all<send_attempt>()) CHECK(sent.number <= 15);
  }
}

TEST_CASE("a call fails at its deadline as not executed if the only replica stays unavailable") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  fixture.start_call(idempotency::none, 800ms);
  std::size_t rejections = 0;
  while (fixture.finished_count() == 0) {
    if (fixture.sent_count() > rejections) {
      ++rejections;
      fixture.reject(fixture.last<send_attempt>().attempt, code::unavailable, "draining");
    }
    fixture.advance(1ms);
  }
  const auto failure = fixture.last<finish>().failure;
  CHECK(failure.code == code::unavailable);
  CHECK(contains(failure.message, "draining"));
  CHECK(contains(failure.message, "not executed"));
  CHECK(contains(failure.message, "800 ms"));
}

TEST_CASE("a call rejected by a restarting replica is retried immediately on another replica") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  fixture.start_call(idempotency::none);
  const auto first = fixture.last<send_attempt>();
  fixture.reject(first.attempt, code::unavailable, "the service is restarting");
  REQUIRE(fixture.sent_count() == 2);
  CHECK(fixture.last<send_attempt>().to != first.to);
}

TEST_CASE("overload rejections by the only replica count against max_attempts") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  fixture.start_call(idempotency::none, 5s);
  for (int i = 0; i < 3; ++i) {
    REQUIRE(fixture.finished_count() == 0);
    fixture.reject(fixture.last<send_attempt>().attempt, code::resource_exhausted);
    fixture.advance(100ms);
  }
  REQUIRE(fixture.finished_count() == 1);
  CHECK(fixture.sent_count() == 3);
  CHECK(fixture.last<finish>().failure.code == code::resource_exhausted);
  CHECK(fixture.last<finish>().advice == retry_advice::may_retry);
}

TEST_CASE("a call is retried from the budget despite do-not-retry advice while other replicas accept calls") {
  router_fixture fixture;
  warm_up_replicas(fixture, 5);
  const double budget = fixture.core.retry_budget(fixture.echo, fixture.now);
  fixture.start_call();
  const auto first = fixture.last<send_attempt>();
  fixture.reject_no_retry(first.attempt);
  REQUIRE(fixture.sent_count() == 2);
  CHECK(fixture.last<send_attempt>().to != first.to);
  CHECK(fixture.core.retry_budget(fixture.echo, fixture.now) < budget);
  fixture.respond(fixture.last<send_attempt>().attempt);
  CHECK(fixture.last<finish>().winner);
}

TEST_CASE("do-not-retry advice is followed and passed to the caller once most attempts are rejected") {
  router_fixture fixture;
  warm_up_replicas(fixture, 5);
  int calls = 0;
  finish completion;
  do {
    fixture.out.clear();
    fixture.start_call();
    for (int attempts = 1; fixture.finished_count() == 0 && attempts < 10; ++attempts) {
      fixture.reject_no_retry(fixture.last<send_attempt>().attempt);
      fixture.advance(5ms);
    }
    REQUIRE(fixture.finished_count() == 1);
    completion = fixture.last<finish>();
    REQUIRE(++calls < 200);
  } while (!contains(completion.failure.message, "no other replica is likely to have spare capacity"));
  CHECK(calls > 10);  // it takes many rejections to outweigh the 100 successful warm-up calls
  CHECK(completion.failure.code == code::resource_exhausted);
  CHECK(completion.advice == retry_advice::do_not_retry);
}

TEST_CASE("a shed call is retried only if the other replica has not shed one within three timeouts") {
  router_fixture fixture;
  warm_up_replicas(fixture, 2);
  const auto count_attempts = [&](rpc::load_flag flags) {
    fixture.out.clear();
    fixture.start_call();
    const rpc::load_report load{.flags = flags};
    fixture.core.on_response(fixture.last<send_attempt>().attempt,
                             {rpc::attempt_outcome::rejected, code::resource_exhausted, "overloaded", &load},
                             fixture.now, fixture.out);
    if (fixture.finished_count() == 0) fixture.respond(fixture.last<send_attempt>().attempt);
    return fixture.sent_count();
  };
  constexpr auto at_limit = rpc::load_flag::overloaded, shed = at_limit | rpc::load_flag::shed;
  CHECK(count_attempts(shed) == 2);
  CHECK(count_attempts(shed) == 1);
  CHECK(fixture.last<finish>().failure.code == code::resource_exhausted);
  CHECK(count_attempts(at_limit) == 2);
  fixture.advance(3100ms);
  CHECK(count_attempts(shed) == 2);
}

TEST_CASE("a call is not retried on the only replica while that replica rejects most calls") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  int calls = 0;
  for (; fixture.finished_count() == 0 && calls < 100; ++calls) {
    fixture.start_call(idempotency::idempotent);
    fixture.reject(fixture.last<send_attempt>().attempt, code::resource_exhausted);
  }
  CHECK(calls == 20);  // the 20th call fails; the first 19 are still waiting to be retried
  CHECK(contains(fixture.last<finish>().failure.message,
                 "no further attempt was made, because no other replica"));
}

TEST_CASE("do-not-retry advice is followed if there is no other replica") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  fixture.start_call(idempotency::idempotent);
  fixture.reject_no_retry(fixture.last<send_attempt>().attempt);
  REQUIRE(fixture.finished_count() == 1);
  CHECK(fixture.last<finish>().advice == retry_advice::do_not_retry);
  CHECK(contains(fixture.last<finish>().failure.message,
                 "no further attempt was made, because no other replica"));
}

// --- Lost attempts ------------------------------------------------------------------------------------

TEST_CASE("read-only calls are retried immediately on another replica after a connection is lost") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  std::map<call_id, node_id> first_targets;
  for (int i = 0; i < 30; ++i) {
    const call_id call = fixture.start_call(idempotency::read_only);
    first_targets[call] = fixture.last<send_attempt>().to;
  }
  const auto calls_on_node_1 = static_cast<std::size_t>(
      std::count_if(first_targets.begin(), first_targets.end(),
                    [](const auto& entry) { return entry.second == node_number(1); }));
  REQUIRE(calls_on_node_1 > 0);
  fixture.crash(node_number(1));
  CHECK(fixture.sent_count() == 30 + calls_on_node_1);
  CHECK(fixture.finished_count() == 0);
  for (const send_attempt& sent : fixture.all<send_attempt>()) {
    if (sent.number == 1) continue;
    CHECK(sent.to != node_number(1));
    CHECK(first_targets[sent.call] == node_number(1));
  }
}

TEST_CASE(
    "a call that loses two replicas is suspected of being a poison call and gets one more attempt after a "
    "pause") {
  router_fixture fixture;
  fixture.connect_nodes(8);
  fixture.start_call(idempotency::read_only, 5s);
  fixture.crash(fixture.last<send_attempt>().to);
  REQUIRE(fixture.sent_count() == 2);
  fixture.core.on_link_down(fixture.last<send_attempt>().to, "connection reset", fixture.now, fixture.out);
  fixture.advance(400ms);
  REQUIRE(fixture.sent_count() == 2);
  fixture.advance(200ms);
  REQUIRE(fixture.sent_count() == 3);
  SUBCASE("the call succeeds if the third replica responds") {
    fixture.respond(fixture.last<send_attempt>().attempt);
    CHECK(fixture.last<finish>().winner == fixture.last<send_attempt>().attempt);
  }
  SUBCASE("the call fails as a poison call if the third replica is also lost") {
    fixture.core.on_link_down(fixture.last<send_attempt>().to, "connection reset", fixture.now, fixture.out);
    fixture.advance(5s);
    CHECK(fixture.sent_count() == 3);
    CHECK(fixture.last<finish>().failure.code == code::unavailable);
    CHECK(contains(fixture.last<finish>().failure.message, "3 replicas were lost while executing this call"));
    CHECK(contains(fixture.last<finish>().failure.message, "poison call"));
  }
}

TEST_CASE("a non-idempotent call fails as UNAVAILABLE without a retry after its connection is lost") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  const call_id call = fixture.start_call(idempotency::none);
  fixture.add_node(2);
  fixture.link_up(2);
  fixture.link_down(1, "connection reset");
  REQUIRE(fixture.finished_count() == 1);
  const auto completion = fixture.last<finish>();
  CHECK(completion.failure.code == code::unavailable);
  CHECK(contains(completion.failure.message, "connection reset"));
  CHECK(contains(completion.failure.message, "not retried because the method is non-idempotent"));
  CHECK(contains(completion.failure.message, "$Troupe.idempotency(idempotent)"));
  CHECK(fixture.sent_count() == 1);
  CHECK(fixture.core.history(call)[0].outcome == attempt_outcome::lost);
}

TEST_CASE("an idempotent call that loses its only replica is parked until a connection is established") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  fixture.start_call(idempotency::idempotent);
  fixture.link_down(1);
  CHECK(fixture.sent_count() == 1);
  fixture.advance(200ms);
  fixture.link_up(1);
  REQUIRE(fixture.sent_count() == 2);
  fixture.respond(fixture.last<send_attempt>().attempt);
  CHECK(fixture.last<finish>().winner == fixture.all<send_attempt>()[1].attempt);
}

TEST_CASE("a call fails with its last error if the retry budget is exhausted") {
  options config;
  config.retry_tuning.initial_budget = 0;
  config.retry.budget_ratio = 0;
  config.retry_tuning.budget_per_second = 0;
  router_fixture fixture(config);
  fixture.connect_nodes(3);
  fixture.start_call(idempotency::idempotent);
  fixture.crash(fixture.last<send_attempt>().to);
  REQUIRE(fixture.sent_count() == 2);  // The first failover is free.
  fixture.crash(fixture.last<send_attempt>().to);
  REQUIRE(fixture.finished_count() == 1);
  CHECK(fixture.last<finish>().failure.code == code::unavailable);
  CHECK(contains(fixture.last<finish>().failure.message, "the service's retry budget is exhausted"));
  CHECK(contains(fixture.last<finish>().failure.message, "connection reset"));
  CHECK(fixture.core.stats().budget_exhausted == 1);
}

TEST_CASE("an error warns that the call may have been executed if any attempt has an unknown outcome") {
  enum class first_attempt { rejected, lost, stalled };
  enum class later_attempts { overloaded, draining, unimplemented, redirected, handler_error };
  for (const auto first : {first_attempt::rejected, first_attempt::lost, first_attempt::stalled})
    for (const auto later :
         {later_attempts::overloaded, later_attempts::draining, later_attempts::unimplemented,
          later_attempts::redirected, later_attempts::handler_error}) {
      CAPTURE(static_cast<int>(first));
      CAPTURE(static_cast<int>(later));
      router_fixture fixture;
      fixture.connect_nodes(3);
      auto spec = fixture.spec(idempotency::idempotent);
      if (later == later_attempts::redirected) {
        fixture.core.services().declare_policy(fixture.echo, rpc::owner_policy);
        spec.affinity = 7;
      }
      const auto call = fixture.core.begin(spec, fixture.now, fixture.out);
      const auto sent = fixture.last<send_attempt>();
      if (first == first_attempt::rejected) fixture.reject(sent.attempt, code::unavailable, "draining");
      if (first == first_attempt::lost) fixture.core.on_link_down(sent.to, "reset", fixture.now, fixture.out);
      for (std::size_t handled = 1; fixture.finished_count() == 0;) {
        if (handled == fixture.sent_count()) {
          fixture.advance(1ms);
          continue;
        }
        const auto attempt = fixture.all<send_attempt>()[handled++].attempt;
        if (later == later_attempts::handler_error)
          fixture.respond(attempt, code::resource_exhausted);
        else
          fixture.reject(attempt, later == later_attempts::overloaded      ? code::resource_exhausted
                                  : later == later_attempts::unimplemented ? code::unimplemented
                                                                           : code::unavailable);
      }
      const auto history = fixture.core.history(call);
      auto message = fixture.last<finish>().failure.message;
      append_unknown_outcome_warning(message, history, idempotency::idempotent);
      CAPTURE(message);
      const bool is_unknown = first != first_attempt::rejected;
      CHECK(may_have_executed(history) == (is_unknown || later == later_attempts::handler_error));
      CHECK(contains(message, "may or may not have been executed") == is_unknown);
      if (is_unknown) CHECK_FALSE(contains(message, "not executed"));
    }
}
