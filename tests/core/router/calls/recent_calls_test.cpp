// Tests for `recent_calls`, the bounded log of finished calls. They cover its limits, its order, taps
// (temporary filters that record every matching call), and the explanation of why a replica was picked.
#include <string>

#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

}  // namespace

TEST_CASE("recorded calls are limited per reason and listed newest first") {
  router_fixture fixture;
  const auto failed = fixture.start_call();
  fixture.advance(1h);  // the call fails because there is no replica
  fixture.connect_nodes(1);
  call_id last;
  for (std::size_t i = 0; i < recent_calls::max_per_reason + 10; ++i) {
    last = fixture.start_call();
    fixture.respond(fixture.last<send_attempt>().attempt, code::not_found);
    fixture.out.clear();
  }
  CHECK(fixture.core.recent().find(failed) != nullptr);
  const auto listed = fixture.core.recent().list({"test.Echo"}, 5000);
  CHECK(listed.size() == recent_calls::max_per_reason + 1);
  CHECK(listed.front()->id == last);
  CHECK(listed.back()->id == failed);
  CHECK(fixture.core.recent().list({}, 3).size() == 3);
  CHECK(fixture.core.recent().list({"test.Nothing"}, 3).empty());
}

TEST_CASE("a node that exports traces keeps a thousand error responses until the next export") {
  options config;
  int recorded_count = 0;
  config.on_call_recorded = [&recorded_count] { ++recorded_count; };
  router_fixture fixture(config);
  fixture.connect_nodes(1);
  for (int i = 0; i < 1000; ++i) {
    fixture.start_call();
    fixture.respond(fixture.last<send_attempt>().attempt, code::not_found);
    fixture.out.clear();
  }
  CHECK(fixture.core.recent().since(0, 5000).size() == 1000);
  CHECK(recorded_count == 1000);
}

TEST_CASE("the pick reason names the policy and the number of candidates") {
  router_fixture fixture;
  warm_up_replicas(fixture, 3);
  const auto call = fixture.start_call();
  fixture.respond(fixture.last<send_attempt>().attempt, code::not_found);
  const auto reason = recorded_call(fixture, call).pick_reason(0);
  CHECK_MESSAGE(reason.find("of 3 scores") != reason.npos, reason);

  REQUIRE(fixture.set_policy(balancing::policy_kind::round_robin));
  const auto next = fixture.start_call();
  fixture.respond(fixture.last<send_attempt>().attempt, code::not_found);
  CHECK(recorded_call(fixture, next).pick_reason(0) == "round_robin among 3");

  auto spec = fixture.spec();
  spec.pinned_node = node_number(2);
  const auto pinned = fixture.core.begin(spec, fixture.now, fixture.out);
  fixture.respond(fixture.last<send_attempt>().attempt, code::not_found);
  CHECK(recorded_call(fixture, pinned).pick_reason(0) == "the call was pinned to this node");
}

TEST_CASE("a tap records all matching calls until it expires") {
  recent_calls recent(nullptr);
  const time_point now{100s};
  recent.open_tap({"a.B", "get", 20ms}, now);
  CHECK(recent.is_tapped("a.B", "get", 20ms, now + 1s));
  CHECK(!recent.is_tapped("a.B", "get", 19ms, now));
  CHECK(!recent.is_tapped("a.B", "put", 1s, now));
  CHECK(!recent.is_tapped("a.B", "get", 1s, now + 2s));
  router_fixture fixture;
  fixture.connect_nodes(1);
  fixture.core.open_tap({}, fixture.now);
  for (int i = 0; i < 10; ++i) {
    const auto call = fixture.start_call();
    fixture.respond(fixture.last<send_attempt>().attempt, code::ok);
    CHECK(fixture.core.recent().find(call) != nullptr);
  }
}

TEST_CASE("a resumed stream is listed at once, and has one final record however it ends") {
  for (const auto status : {code::ok, code::internal}) {
    router_fixture fixture;
    fixture.connect_nodes(1);
    auto spec = fixture.spec();
    spec.resumption = "call 1 from echo-2";
    const auto call = fixture.core.begin(spec, fixture.now, fixture.out);
    const auto attempt = fixture.last<send_attempt>().attempt;
    fixture.core.on_response(attempt, {.opens_stream = true}, fixture.now, fixture.out);
    const auto& recent = fixture.core.recent();
    CHECK(recent.list({}, 10).size() == 1);
    fixture.core.on_stream_end(attempt, {.code = status}, fixture.now);
    CHECK(recent.list({}, 10).size() == 1);
    CHECK(recent.find_by_trace(spec.trace).size() == 1);
    CHECK(std::ranges::count(recent.since(0, 10), false, &recent_call::is_provisional) == 1);
    CHECK(recorded_call(fixture, call).code == status);
    CHECK(recorded_call(fixture, call).resumption == "call 1 from echo-2");
  }
}
