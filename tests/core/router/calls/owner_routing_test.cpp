// Tests for the routing of calls to virtual actors. Only the replica that owns an actor's key may execute
// calls to that actor.
#include <doctest/doctest.h>

#include "router/calls/shard_placement.hpp"
#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

struct owner_fixture : router_fixture {
  owner_fixture() {
    connect_nodes(3);
    core.services().declare_policy(echo, rpc::owner_policy);
  }
  /// Starts a call for `key` and returns the node that its first attempt is sent to.
  node_id call_key(std::uint64_t key, rpc::idempotency idempotency = rpc::idempotency::none) {
    auto keyed_spec = spec(idempotency, 10s);
    keyed_spec.affinity = key;
    core.begin(keyed_spec, now, out);
    return last_target();
  }
  node_id last_target() const { return last<send_attempt>().to; }
  // Responds to the latest attempt by saying that the virtual actor is on node `owner`.
  void redirect_to(node_id owner) {
    core.on_response(last<send_attempt>().attempt,
                     {.outcome = rpc::attempt_outcome::redirected,
                      .code = code::unavailable,
                      .message = "moved",
                      .owner = owner},
                     now, out);
  }
  /// Completes a call that teaches the router that node `number` owns key 7.
  void set_owner_of_key_7(int number) {
    call_key(7);
    redirect_to(node_number(number));
    advance(10ms);
    respond(last<send_attempt>().attempt);
    out.clear();
  }
};

}  // namespace

TEST_CASE("a new router sends nearly every call directly to the key's owner") {
  owner_fixture fixture;
  const auto owners = sharding::place_shards({{{node_number(1)}, {node_number(2)}, {node_number(3)}}});
  int correct_guesses = 0;
  for (std::uint64_t key = 0; key < owners.size(); ++key, fixture.out.clear())
    correct_guesses += fixture.call_key(key) == owners[key];
  CHECK(correct_guesses > 970);
}

TEST_CASE("an owner redirect immediately reroutes a non-idempotent call and all later calls for its shard") {
  owner_fixture fixture;
  fixture.set_owner_of_key_7(1);
  fixture.call_key(7);
  fixture.redirect_to(node_number(2));
  CHECK(fixture.last_target() == node_number(2));
  CHECK(fixture.call_key(7 + sharding::shard_count) == node_number(2));
}

TEST_CASE(
    "while the owner is unreachable the router polls other replicas at no budget cost until one owns the "
    "key") {
  owner_fixture fixture;
  fixture.set_owner_of_key_7(1);
  fixture.link_down(1);
  fixture.call_key(7);
  for (const auto end = fixture.now + 5s; fixture.now < end;) {
    REQUIRE(fixture.last_target() != node_number(1));
    const auto before = fixture.sent_count();
    for (fixture.redirect_to(node_number(1)); fixture.sent_count() == before; fixture.advance(1ms))
      REQUIRE(fixture.finished_count() == 0);
  }
  CHECK(fixture.sent_count() < 100);
  CHECK(fixture.core.stats().failovers == 0);
  const auto new_owner = fixture.last_target();
  fixture.respond(fixture.last<send_attempt>().attempt);
  CHECK(fixture.call_key(7) == new_owner);
}

TEST_CASE(
    "a slow or unresponsive owner is not hedged and only idempotent calls are retried once it is gone") {
  owner_fixture fixture;
  fixture.set_owner_of_key_7(1);
  fixture.call_key(7, rpc::idempotency::idempotent);
  fixture.call_key(7);
  fixture.core.on_keepalive_timeout(node_number(1), fixture.now, fixture.out);
  fixture.advance(5s);
  CHECK(fixture.sent_count() == 2);
  fixture.set_status(1, node_status::gone);
  fixture.advance(100ms);
  CHECK(fixture.sent_count() == 3);
  CHECK(fixture.last_target() != node_number(1));
}

TEST_CASE("an overloaded owner is not bypassed and does not trigger the client throttle") {
  owner_fixture fixture;
  fixture.set_owner_of_key_7(1);
  for (int i = 0; i < 500; ++i, fixture.out.clear(), fixture.advance(10ms)) {
    REQUIRE(fixture.call_key(7) == node_number(1));
    fixture.reject_no_retry(fixture.last<send_attempt>().attempt);
    REQUIRE(fixture.finished_count() == 1);
  }
  CHECK(fixture.core.stats().throttled == 0);
}

TEST_CASE("all read-only calls that are lost with their owner are retried regardless of the retry budget") {
  owner_fixture fixture;
  fixture.set_owner_of_key_7(1);
  for (int i = 0; i < 1000; ++i) fixture.call_key(7, rpc::idempotency::read_only);
  fixture.link_down(1);
  fixture.advance(100ms);
  CHECK(fixture.sent_count() == 2000);
}

TEST_CASE("a draining owner is called only if another replica redirects to it") {
  owner_fixture fixture;
  fixture.set_owner_of_key_7(1);
  fixture.set_status(1, node_status::draining);
  fixture.call_key(7);
  for (int i = 0; i < 5; ++i, fixture.advance(200ms)) {
    CHECK(fixture.last_target() != node_number(1));
    fixture.redirect_to({});
  }
  fixture.redirect_to(node_number(1));
  fixture.advance(200ms);
  CHECK(fixture.last_target() == node_number(1));
}

TEST_CASE("a call that its owner abandons is retried until its deadline and then has an unknown outcome") {
  owner_fixture fixture;
  fixture.call_key(7, rpc::idempotency::exactly_once);
  fixture.advance(6s);  // a slow attempt must not prevent the next one
  std::size_t responses = 0, abandoned = 0;
  for (; fixture.finished_count() == 0; fixture.advance(1ms)) {
    if (responses == fixture.sent_count()) continue;
    CHECK(fixture.last<send_attempt>().lost_attempts == abandoned);
    // Alternate with rejections, which may overwrite earlier attempts in the call's history.
    if (responses++ % 2 == 1) {
      fixture.redirect_to({});
      continue;
    }
    ++abandoned;
    fixture.core.on_response(fixture.last<send_attempt>().attempt,
                             {rpc::attempt_outcome::lost, code::unavailable, "the store is unavailable"},
                             fixture.now, fixture.out);
  }
  CHECK(abandoned > 3);
  CHECK(fixture.last<finish>().failure.code == code::deadline_exceeded);
  CHECK(fixture.last<finish>().failure.message.find("was not executed") == std::string::npos);
  fixture.call_key(7, rpc::idempotency::exactly_once);
  CHECK(fixture.last<send_attempt>().lost_attempts == 0);
}

TEST_CASE("a call that is redirected until its deadline fails as UNAVAILABLE rather than DEADLINE_EXCEEDED") {
  for (duration latency = 1ms; latency < 100ms; latency += 7ms) {
    owner_fixture fixture;
    fixture.call_key(7);
    for (std::size_t rejections = 0; fixture.finished_count() == 0; fixture.advance(1ms))
      if (rejections < fixture.sent_count()) ++rejections, fixture.advance(latency), fixture.redirect_to({});
    CHECK(fixture.last<finish>().failure.code == code::unavailable);
  }
}
