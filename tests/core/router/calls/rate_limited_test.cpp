// Tests how the router treats a rejection by a replica's rate limit.
#include <doctest/doctest.h>

#include "router_fixture.hpp"

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

namespace {

void reject_for_rate_limit(router_fixture& fixture, attempt_id attempt) {
  fixture.core.on_response(attempt,
                           {.outcome = rpc::attempt_outcome::rejected,
                            .code = code::resource_exhausted,
                            .message = "too many requests",
                            .advice = rpc::retry_advice::do_not_retry,
                            .retry_after = 100ms},
                           fixture.now, fixture.out);
}

}  // namespace

TEST_CASE("rate-limited calls are not retried, and cause neither throttling nor ejections") {
  router_fixture fixture;
  warm_up_replicas(fixture, 3);
  for (int i = 0; i < 500; ++i) {
    fixture.out.clear();
    fixture.start_call(rpc::idempotency::read_only);
    REQUIRE(fixture.sent_count() == 1);
    fixture.advance(1ms);
    reject_for_rate_limit(fixture, fixture.last<send_attempt>().attempt);
    REQUIRE(fixture.sent_count() == 1);
    REQUIRE(fixture.last<finish>().failure.code == code::resource_exhausted);
  }
  CHECK(fixture.core.stats().throttled == 0);
  CHECK(fixture.core.snapshot_metrics(fixture.now).front().ejections == 0);
}

TEST_CASE("a rate-limited trial call does not eject a recovering replica again") {
  router_fixture fixture;
  warm_up_replicas(fixture, 3);
  REQUIRE(fixture.set_policy(balancing::policy_kind::round_robin));
  const auto ejections = [&] { return fixture.core.snapshot_metrics(fixture.now).front().ejections; };
  for (int i = 0; i < 60; ++i) {
    fixture.start_call();
    const auto sent = fixture.last<send_attempt>();
    fixture.respond(sent.attempt, sent.to == node_number(1) ? code::internal : code::ok);
  }
  REQUIRE(ejections() == 1);
  fixture.advance(1min);
  int trial_calls = 0;
  for (int i = 0; i < 30; ++i) {
    fixture.start_call();
    trial_calls += fixture.last<send_attempt>().to == node_number(1);
    reject_for_rate_limit(fixture, fixture.last<send_attempt>().attempt);
  }
  CHECK(trial_calls == 10);
  CHECK(ejections() == 1);
}

TEST_CASE("a rate-limited hedge does not fail the attempt that is still running") {
  router_fixture fixture;
  warm_up_replicas(fixture, 3);
  fixture.start_call(rpc::idempotency::read_only);
  const auto first = fixture.last<send_attempt>();
  fixture.time_out(first.to);
  REQUIRE(fixture.sent_count() == 2);
  reject_for_rate_limit(fixture, fixture.last<send_attempt>().attempt);
  fixture.advance(500ms);
  CHECK(fixture.sent_count() == 2);
  fixture.respond(first.attempt);
  CHECK(fixture.last<finish>().winner == first.attempt);
}
