// Tests for which finished calls the router records for inspection, and which details it keeps.
#include "router/calls/call_sampler.hpp"

#include <string>

#include <doctest/doctest.h>

#include "router/calls/attempt.hpp"
#include "router/calls/attempt_format.hpp"
#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

}  // namespace

TEST_CASE("a call that was rejected and retried is recorded with the reason for each step") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  auto spec = fixture.spec(rpc::idempotency::none, 500ms);
  spec.method_name = "greet";
  const auto call = fixture.core.begin(spec, fixture.now, fixture.out);
  const auto first = fixture.last<send_attempt>();
  fixture.advance(3ms);
  fixture.reject(first.attempt, code::unavailable, "restarting");
  const auto second = fixture.last<send_attempt>();
  REQUIRE(second.to != first.to);
  fixture.advance(2ms);
  fixture.respond(second.attempt);

  const auto& recorded = recorded_call(fixture, call);
  CHECK(recorded.record_reason == recent_call::reason::retried);
  CHECK(recorded.service == "test.Echo");
  CHECK(recorded.method == "greet");
  CHECK(recorded.policy == "dynamic_score");
  CHECK(recorded.elapsed == 5ms);
  CHECK(recorded.timeout == 500ms);
  CHECK(recorded.code == code::ok);
  REQUIRE(recorded.attempts.size() == 2);
  CHECK(recorded.attempts[0].record.node == first.to);
  CHECK(recorded.attempts[0].name.starts_with("echo-"));
  CHECK(recorded.attempts[0].address.ends_with(":7000"));
  CHECK(recorded.next_step(0) == "retried on another replica: the request was not executed");
  CHECK(recorded.next_step(1) == "this response is the result of the call");
  // A retry always records the components (`terms`) of its replica's load-balancing score, even if the call
  // was not sampled.
  REQUIRE(recorded.attempts[1].terms.size() == balancing::built_in_term_count);
  CHECK(recorded.attempts[1].terms.front().name == "ejected");
  CHECK(recorded.pick_reason(0) != "");
}

TEST_CASE("a failed call is recorded with its error and the reason why it was not retried") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  const auto lost = fixture.start_call(rpc::idempotency::none);
  fixture.link_down(1, "connection reset");
  const auto& recorded = recorded_call(fixture, lost);
  CHECK(recorded.record_reason == recent_call::reason::failed);
  CHECK(recorded.code == code::unavailable);
  CHECK(recorded.message == fixture.last<finish>().failure.message);
  CHECK(recorded.next_step(0) ==
        "not retried: the request may have been executed, and the method is non-idempotent");
  CHECK(recorded.pick_reason(0) == "the only eligible replica");

  const auto parked = fixture.start_call();  // no replica is connected
  fixture.advance(1h);
  CHECK(recorded_call(fixture, parked).attempts.empty());
}

TEST_CASE("a handler's error message is recorded in a bounded and escaped form") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  const auto call = fixture.start_call();
  const auto message = "no\ncart" + std::string(10'000, '!');
  fixture.core.on_response(fixture.last<send_attempt>().attempt,
                           {rpc::attempt_outcome::responded, code::not_found, message}, fixture.now,
                           fixture.out);
  CHECK(recorded_call(fixture, call).message == "no\\ncart" + std::string(505, '!') + "...");
}

TEST_CASE("the record of a call distinguishes a hedge from a retry") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  const auto call = fixture.start_call(rpc::idempotency::read_only, 2s);
  const auto first = fixture.last<send_attempt>();
  fixture.advance(1500ms);
  REQUIRE(fixture.sent_count() == 2);
  fixture.respond(fixture.last<send_attempt>().attempt);
  const auto& recorded = recorded_call(fixture, call);
  REQUIRE(recorded.attempts.size() == 2);
  CHECK(recorded.attempts[0].record.node == first.to);
  CHECK(recorded.next_step(0) == "hedged on another replica while waiting for a response");
  CHECK(describe_outcome(recorded.attempts[0].record) ==
        "no response: cancelled: another attempt responded first");
  CHECK(recorded.attempts[0].hedge == hedge_reason::none);
  CHECK(recorded.attempts[1].hedge == hedge_reason::stalled);
  CHECK(recorded.was_retried);
}

TEST_CASE("the time that a replica reports for an attempt is recorded, and the rest counts as network time") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  const auto call = fixture.start_call();
  const auto attempt = fixture.last<send_attempt>().attempt;
  fixture.advance(10ms);
  const rpc::load_report load{.spent = {.queued = 1ms, .executing = 2ms, .suspended = 3ms}};
  fixture.respond(attempt, code::not_found, &load);
  CHECK(recorded_call(fixture, call).attempts[0].time_at_replica.queued == 1ms);
  const auto totals = fixture.core.snapshot_metrics(fixture.now).at(0).replicas.at(0).totals;
  CHECK(totals.timed_responses == 1);
  CHECK(totals.network_time == 4ms);
}

TEST_CASE("the recorded calls can be filtered for failed and for retried ones") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  const auto failed = fixture.start_call();
  fixture.respond(fixture.last<send_attempt>().attempt, code::not_found);
  const auto retried = fixture.start_call();
  fixture.reject(fixture.last<send_attempt>().attempt, code::unavailable, "restarting");
  fixture.respond(fixture.last<send_attempt>().attempt);
  const auto only_match = [&](const call_filter& filter) {
    const auto matches = fixture.core.recent().list(filter, 10);
    REQUIRE(matches.size() == 1);
    return matches[0]->id;
  };
  CHECK(only_match({.failed_only = true}) == failed);
  CHECK(only_match({.retried_only = true}) == retried);
  CHECK(fixture.core.snapshot_metrics(fixture.now).at(0).retried_calls == 1);
}

TEST_CASE("a poll of the dashboard appears neither among the recorded calls nor in the metrics") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  auto spec = fixture.spec(rpc::idempotency::none, 500ms);
  spec.is_recorded = false;
  (void)fixture.core.begin(spec, fixture.now, fixture.out);
  fixture.respond(fixture.last<send_attempt>().attempt, code::internal);
  CHECK(fixture.core.recent().list({}, 10).empty());
  CHECK(fixture.core.snapshot_metrics(fixture.now).empty());
}

TEST_CASE("error responses and slow calls are always recorded and other calls are sampled at one in 64") {
  router_fixture fixture;
  warm_up_replicas(fixture, 3);
  const auto error_call = fixture.start_call();
  fixture.respond(fixture.last<send_attempt>().attempt, code::not_found);
  CHECK(recorded_call(fixture, error_call).record_reason == recent_call::reason::error_response);
  CHECK(recorded_call(fixture, error_call).code == code::not_found);

  const auto slow = fixture.start_call(rpc::idempotency::none, 10s);
  fixture.advance(2s);
  fixture.respond(fixture.last<send_attempt>().attempt);
  CHECK(recorded_call(fixture, slow).record_reason == recent_call::reason::slow);

  std::size_t sampled = 0;
  constexpr std::size_t calls = 20'000;
  for (std::size_t i = 0; i < calls; ++i) {
    const auto call = fixture.start_call();
    fixture.respond(fixture.last<send_attempt>().attempt);
    fixture.out.clear();
    const auto* found = fixture.core.recent().find(call);
    if (found == nullptr) continue;
    ++sampled;
    CHECK(found->attempts[0].terms.size() == balancing::built_in_term_count);
  }
  CHECK(sampled > calls / 128);
  CHECK(sampled < calls / 32);
}

TEST_CASE("score terms are captured for every retry but for a first attempt only if the call is sampled") {
  components_fixture parts;
  parts.connect_nodes(1);
  int sampled = 0;
  for (std::uint64_t id = 1; id <= 1000; ++id) {
    call_state call;
    call.id = {id};
    call.sampled = id % 64 == 0;
    for (std::size_t attempt : {0, 1}) {
      const auto picked = pick_replica(call, balancing::pick_args::reuse_policy::last_resort,
                                       parts.echo_state(), parts.random, parts.now);
      REQUIRE(picked);
      call.open_attempt(*picked, node_number(1), parts.now);
      capture_score_terms(call, attempt, parts.echo_state());
    }
    CHECK(call.states[0].terms.has_value() == call.sampled);
    CHECK(call.states[1].terms.has_value());
    sampled += call.sampled;
  }
  CHECK(sampled > 0);
  CHECK(sampled < 50);
}

TEST_CASE("a call is recorded under the first reason that applies") {
  using reason = recent_call::reason;
  components_fixture parts;
  call_state call;
  call.started = parts.now;
  const auto reason_for = [&](attempt_id winner, code status = code::unavailable) {
    return reason_to_record(call, winner, status, parts.echo_state(), parts.now + 1h);
  };
  CHECK(reason_for({}) == reason::failed);
  CHECK(reason_for({}, code::cancelled) == std::nullopt);  // the caller cancelled it
  call.open_attempt({}, node_number(1), parts.now);
  CHECK(reason_for(call.attempt(0)) == std::nullopt);  // not "slow", because no latency is known yet
  call.records[0].code = code::not_found;
  CHECK(reason_for(call.attempt(0)) == reason::error_response);
  call.open_attempt({}, node_number(1), parts.now);
  CHECK(reason_for(call.attempt(1)) == reason::retried);
  // A busy replica sent the first attempt back unexecuted, so the second does not count as a retry.
  call.redirected = true;
  CHECK(reason_for(call.attempt(1)) == std::nullopt);
  CHECK(reason_for({}) == reason::failed);
  call.sampled = true;
  CHECK(reason_for(call.attempt(1)) == reason::sampled);
}
