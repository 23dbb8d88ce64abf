// Tests of the outcomes that end a call whatever its idempotency is: a response, and a final rejection.
#include <doctest/doctest.h>

#include "router/calls/attempt_format.hpp"
#include "router_fixture.hpp"

namespace troupe::router::final_outcomes_test {

using test::router_fixture;

void deny(router_fixture& fixture, attempt_id attempt) {
  fixture.core.on_response(attempt,
                           {.outcome = rpc::attempt_outcome::rejected,
                            .code = code::permission_denied,
                            .message = "client:web may not call test.Echo.echo",
                            .is_final = true},
                           fixture.now, fixture.out);
}

TEST_CASE("an error that is not retryable is final regardless of idempotency") {
  for (const auto level :
       {rpc::idempotency::none, rpc::idempotency::idempotent, rpc::idempotency::read_only}) {
    router_fixture fixture;
    fixture.connect_nodes(3);
    fixture.start_call(level);
    const auto attempt = fixture.last<send_attempt>().attempt;
    fixture.respond(attempt, code::internal);
    fixture.advance(1s);
    CHECK(fixture.sent_count() == 1);
    CHECK(fixture.last<finish>().winner == attempt);
  }
}

TEST_CASE("a denied call fails with the replica's error, was not executed, and is not retried") {
  for (const auto level :
       {rpc::idempotency::none, rpc::idempotency::idempotent, rpc::idempotency::read_only}) {
    router_fixture fixture;
    fixture.connect_nodes(3);
    const auto id = fixture.start_call(level);
    deny(fixture, fixture.last<send_attempt>().attempt);
    REQUIRE(fixture.finished_count() == 1);
    CHECK(fixture.last<finish>().failure ==
          error{code::permission_denied, "client:web may not call test.Echo.echo"});
    CHECK_FALSE(router::may_have_executed(fixture.core.history(id)));
    fixture.advance(1s);
    CHECK(fixture.sent_count() == 1);
  }
}

TEST_CASE("denials cause neither throttling nor ejections") {
  router_fixture fixture;
  test::warm_up_replicas(fixture, 3);
  for (int i = 0; i < 500; ++i, fixture.out.clear()) {
    fixture.start_call();
    REQUIRE(fixture.sent_count() == 1);
    const auto sent = fixture.last<send_attempt>();
    fixture.advance(1ms);
    sent.to == test::node_number(1) ? deny(fixture, sent.attempt) : fixture.respond(sent.attempt);
  }
  CHECK(fixture.core.stats().throttled == 0);
  CHECK(fixture.core.snapshot_metrics(fixture.now).front().ejections == 0);
}

TEST_CASE("a call whose hedged attempt was denied is not sent to a third replica") {
  router_fixture fixture;
  test::warm_up_replicas(fixture, 3);
  fixture.start_call(rpc::idempotency::read_only);
  const auto first = fixture.last<send_attempt>();
  fixture.time_out(first.to);
  REQUIRE(fixture.sent_count() == 2);
  deny(fixture, fixture.last<send_attempt>().attempt);
  SUBCASE("the first attempt stays in flight") {}
  SUBCASE("the first attempt is lost") {
    fixture.core.on_link_down(first.to, "reset", fixture.now, fixture.out);
  }
  fixture.advance(500ms);
  CHECK(fixture.sent_count() == 2);
}

}  // namespace troupe::router::final_outcomes_test
