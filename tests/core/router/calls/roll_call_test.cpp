// Tests how the router finds out which replicas have survived, and what it does until it knows.
#include "router/calls/roll_call.hpp"

#include <set>

#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace troupe::router::roll_call_test {

using rpc::idempotency;
using test::node_number;
using test::router_fixture;

constexpr int replicas = 8;

/// Starts a call, and then freezes all replicas but one that it has not gone to. Returns that one.
node_id lose_all_but_one(router_fixture& fixture, idempotency kind) {
  test::warm_up_replicas(fixture, replicas);
  fixture.start_call(kind, 10s);
  const auto survivor = node_number(fixture.last<send_attempt>().to == node_number(1) ? 2 : 1);
  for (int i = 1; i <= replicas; ++i)
    if (node_number(i) != survivor) fixture.frozen.insert(node_number(i));
  return survivor;
}

std::set<node_id> targets_of_new_calls(router_fixture& fixture) {
  std::set<node_id> targets;
  for (int i = 0; i < 50; ++i) {
    fixture.start_call();
    targets.insert(fixture.last<send_attempt>().to);
  }
  return targets;
}

TEST_CASE("a hedge or retry goes only to a replica that has answered since the failure") {
  router_fixture fixture;
  const auto survivor = lose_all_but_one(fixture, idempotency::read_only);
  SUBCASE("the attempt goes unanswered") {}
  SUBCASE("its connection breaks") { fixture.crash(fixture.last<send_attempt>().to); }
  fixture.advance(65ms);
  REQUIRE(fixture.sent_count() == 2);
  CHECK(fixture.last<send_attempt>().to == survivor);
}

TEST_CASE("a call that is not idempotent starts a roll call too") {
  router_fixture fixture;
  const auto survivor = lose_all_but_one(fixture, idempotency::none);
  fixture.advance(65ms);
  CHECK(fixture.sent_count() == 1);
  CHECK(targets_of_new_calls(fixture) == std::set{survivor});
}

TEST_CASE("a call that is not idempotent stays on a node that is unresponsive when the call stalls") {
  router_fixture fixture;
  lose_all_but_one(fixture, idempotency::none);
  fixture.time_out(fixture.last<send_attempt>().to);
  fixture.advance(5s);
  CHECK(fixture.sent_count() == 1);
}

TEST_CASE("replicas that still send but receive nothing get no hedge") {
  router_fixture fixture;
  const auto survivor = lose_all_but_one(fixture, idempotency::read_only);
  for (int step = 0; step < 70; ++step) {
    for (const auto node : fixture.frozen) fixture.core.on_frame_received(node, fixture.now);
    fixture.advance(1ms);
  }
  REQUIRE(fixture.sent_count() == 2);
  CHECK(fixture.last<send_attempt>().to == survivor);
}

TEST_CASE("slow work on a healthy replica costs one ping") {
  router_fixture fixture;
  test::warm_up_replicas(fixture, replicas);
  fixture.start_call(idempotency::none, 10s);
  fixture.advance(5s);
  CHECK(fixture.all<ping>().size() == 1);
}

TEST_CASE("a late keepalive ping starts a roll call, and only a pong brings a silent replica back") {
  router_fixture fixture;
  test::warm_up_replicas(fixture, 3);
  fixture.frozen = {node_number(1), node_number(2)};
  fixture.core.on_keepalive_ping(node_number(1), fixture.now);
  fixture.advance(99ms);
  CHECK(fixture.all<ping>().empty());
  fixture.advance(10ms);
  CHECK(fixture.all<ping>().size() == 2);
  fixture.advance(1s);
  CHECK(targets_of_new_calls(fixture) == std::set{node_number(3)});
  fixture.core.on_frame_received(node_number(2), fixture.now);
  CHECK(targets_of_new_calls(fixture) == std::set{node_number(3)});
  fixture.core.on_pong(node_number(2), fixture.now);
  CHECK(targets_of_new_calls(fixture).contains(node_number(2)));
}

TEST_CASE("the pings to a distant replica stop counting as late") {
  router_fixture fixture;
  test::warm_up_replicas(fixture, 3);
  fixture.frozen = {node_number(1)};
  for (int i = 0; i < 20; ++i) {
    fixture.core.on_keepalive_ping(node_number(1), fixture.now);
    fixture.advance(200ms);
    fixture.core.on_pong(node_number(1), fixture.now);
  }
  CHECK(fixture.all<ping>().size() == 2);
}

}  // namespace troupe::router::roll_call_test
