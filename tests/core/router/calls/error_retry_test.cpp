// Tests the retries of calls whose handler has returned an error.
#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace troupe::router::test::error_retry {

constexpr auto read_only = rpc::idempotency::read_only;

/// Fails every attempt of one call with `response`, and returns the number of attempts.
std::size_t count_attempts(router_fixture& fixture, const call_spec& spec, const attempt_response& response) {
  fixture.out.clear();
  fixture.core.begin(spec, fixture.now, fixture.out);
  for (std::size_t failed = 0; fixture.finished_count() == 0; fixture.advance(1ms))
    if (fixture.sent_count() > failed) {
      ++failed;
      const auto attempt = fixture.last<send_attempt>().attempt;
      const bool is_result = fixture.core.on_response(attempt, response, fixture.now, fixture.out);
      CHECK(is_result == (fixture.finished_count() == 1));
    }
  CHECK(fixture.last<finish>().winner == fixture.last<send_attempt>().attempt);
  CHECK(fixture.last<finish>().failure.code == response.code);
  return fixture.sent_count();
}

TEST_CASE("a handler's UNAVAILABLE is retried on another replica") {
  router_fixture fixture;
  warm_up_replicas(fixture, 3);
  const auto call = fixture.start_call(read_only);
  const auto first = fixture.last<send_attempt>();
  fixture.respond(first.attempt, code::unavailable);
  CHECK(fixture.last<send_attempt>().to != first.to);
  fixture.respond(fixture.last<send_attempt>().attempt);
  CHECK(fixture.last<finish>().winner == fixture.last<send_attempt>().attempt);
  CHECK(fixture.core.history(call).front().is_discarded);
}

TEST_CASE("the call, its policy and the response decide whether an error is retried") {
  router_fixture fixture;
  warm_up_replicas(fixture, 3);
  auto spec = fixture.spec(read_only);
  attempt_response response{.code = code::unavailable};
  std::size_t expected = 1;
  SUBCASE("default") { expected = 3; }
  SUBCASE("fewer attempts") { expected = spec.max_attempts = 2; }
  SUBCASE("another code") { response.code = code::internal; }
  SUBCASE("another code that the policy lists") {
    response.code = code::aborted;
    spec.retry_on = spec.retry_on.with(code::aborted);
    expected = 3;
  }
  SUBCASE("no codes") { spec.retry_on = {}; }
  SUBCASE("final") { response.is_final = true; }
  SUBCASE("overloaded") { response.advice = rpc::retry_advice::do_not_retry; }
  SUBCASE("pinned") { spec.pinned_node = node_number(1); }
  CHECK(count_attempts(fixture, spec, response) == expected);
}

TEST_CASE("no policy makes a non-idempotent call execute twice") {
  for (unsigned number = 1; number <= static_cast<unsigned>(code::unauthenticated); ++number) {
    router_fixture fixture;
    warm_up_replicas(fixture, 3);
    auto spec = fixture.spec();
    rpc::method_policy{.hedge = rpc::hedging::on, .hedge_on_stall = rpc::stall_hedging::on}.apply_to(
        spec.traits);
    spec.retry_on = {~0u};
    spec.max_attempts = 8;
    CHECK(count_attempts(fixture, spec, {.code = static_cast<code>(number)}) == 1);
    fixture.out.clear();
    fixture.core.begin(spec, fixture.now, fixture.out);
    fixture.advance(2s);
    CHECK(fixture.sent_count() == 1);
  }
}

TEST_CASE("the retry budget limits the retries of errors") {
  router_fixture fixture;
  warm_up_replicas(fixture, 3);
  std::size_t attempts = 0;
  for (int i = 0; i < 3000; ++i)
    attempts += count_attempts(fixture, fixture.spec(read_only), {.code = code::unavailable});
  CHECK(attempts < 3000 * 1.15);
}

TEST_CASE("the error of a hedged attempt does not end a call whose first attempt may still succeed") {
  router_fixture fixture;
  warm_up_replicas(fixture, 2);
  fixture.start_call(read_only);
  const auto first = fixture.last<send_attempt>();
  fixture.advance(400ms);
  REQUIRE(fixture.sent_count() == 2);
  fixture.respond(fixture.last<send_attempt>().attempt, code::unavailable);
  CHECK(fixture.finished_count() == 0);
  fixture.respond(first.attempt);
  CHECK(fixture.last<finish>().winner == first.attempt);
}

}  // namespace troupe::router::test::error_retry
