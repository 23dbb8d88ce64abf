// Tests for how an attempt updates the router's replica statistics, its client-side throttle and its rate
// limit for hedged requests (the hedge gate).
#include "router/calls/attempt.hpp"

#include <doctest/doctest.h>

#include "components_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

/// One call to `test.Echo`, which has `nodes` connected replicas.
struct attempt_fixture : components_fixture {
  call_state call;

  explicit attempt_fixture(int nodes = 3) {
    connect_nodes(nodes);
    reset_call();
  }
  void reset_call() {
    call = {};
    call.id = {1 << 24 | 1};
    call.spec = spec();
  }
  auto pick(balancing::pick_args::reuse_policy reuse = balancing::pick_args::reuse_policy::no) {
    return pick_replica(call, reuse, echo_state(), random, now);
  }
  std::size_t begin() { return begin_attempt(call, *pick(), echo_state(), now); }
  void end(std::size_t attempt, balancing::outcome outcome = balancing::outcome::success) {
    end_attempt(call, attempt, outcome, nullptr, echo_state(), now);
  }
};

}  // namespace

TEST_CASE("a replica that the call has already tried is picked again only as a last resort") {
  attempt_fixture fixture;
  for (int i = 0; i < 3; ++i) fixture.begin();
  CHECK(fixture.call.records[0].node != fixture.call.records[1].node);
  CHECK(fixture.call.records[0].node != fixture.call.records[2].node);
  CHECK(fixture.call.records[1].node != fixture.call.records[2].node);
  CHECK_FALSE(fixture.pick());
  CHECK(fixture.pick(balancing::pick_args::reuse_policy::last_resort));
}

TEST_CASE("a replica does not count as tried if it redirected the call or has since restarted") {
  attempt_fixture fixture(1);
  const auto attempt = fixture.begin();
  CHECK_FALSE(fixture.pick());
  SUBCASE("the replica redirected the call") {
    fixture.end(attempt, balancing::outcome::redirected);
    fixture.call.records[attempt].outcome = rpc::attempt_outcome::redirected;
    CHECK(fixture.pick());
  }
  SUBCASE("the replica's node has restarted") {
    node_view restarted = view_of(1);
    restarted.self.epoch = {2};
    fixture.peers.on_node_changed(restarted, fixture.now, fixture.out);
    CHECK_FALSE(is_replica_present(fixture.call.states[attempt], fixture.echo_state()));
    CHECK(fixture.pick());
    fixture.end(attempt);  // ending the old attempt must not affect the restarted replica
    CHECK(fixture.echo_state().replicas.local_in_flight(fixture.call.states[attempt].picked.replica) == 0);
  }
}

TEST_CASE("an attempt counts as in flight at its replica until it ends") {
  attempt_fixture fixture;
  const auto attempt = fixture.begin();
  const auto replica = fixture.call.states[attempt].picked.replica;
  CHECK(fixture.call.records[attempt].node == fixture.echo_state().replicas.node_of(replica));
  CHECK(fixture.echo_state().replicas.local_in_flight(replica) == 1);
  fixture.now += 5ms;
  fixture.end(attempt);
  CHECK(fixture.echo_state().replicas.local_in_flight(replica) == 0);
  CHECK(fixture.call.records[attempt].ended == fixture.now);
}

TEST_CASE("overload rejections count toward the client throttle unless the call is pinned") {
  for (const bool pinned : {false, true}) {
    attempt_fixture fixture;
    for (int i = 0; i < 50; ++i) {
      fixture.reset_call();
      if (pinned)
        fixture.call.spec.pinned_node = node_number(1), fixture.call.target = retry::target_kind::node;
      const auto attempt = fixture.begin();
      const attempt_response response{rpc::attempt_outcome::rejected, code::resource_exhausted, "overloaded",
                                      nullptr};
      record_overload(fixture.call, attempt, response, fixture.echo_state(), fixture.now);
      fixture.end(attempt, classify_response(response));
    }
    CHECK(
        (fixture.echo_state().throttle_for(fixture.call).probability(rpc::criticality::normal, fixture.now) >
         .5) == !pinned);
  }
}

TEST_CASE("a replica that rejects calls as overloaded or reports queueing closes the hedge gate") {
  attempt_fixture fixture;
  const auto record_response = [&](const attempt_response& response) {
    fixture.reset_call();
    const auto attempt = fixture.begin();
    record_overload(fixture.call, attempt, response, fixture.echo_state(), fixture.now);
    fixture.end(attempt);
  };
  CHECK(fixture.echo_state().hedges.is_open(3, fixture.now));
  record_response({rpc::attempt_outcome::rejected, code::unavailable, "restarting", nullptr});
  CHECK(fixture.echo_state().hedges.is_open(3, fixture.now));
  SUBCASE("the replica rejects a call") {
    record_response({rpc::attempt_outcome::rejected, code::resource_exhausted, "overloaded", nullptr});
  }
  SUBCASE("the replica reports a long queue delay") {
    const rpc::load_report load{.recent = {.queue_delay = 30ms, .service_time = 10ms}};
    record_response({rpc::attempt_outcome::responded, code::ok, {}, &load});
  }
  CHECK_FALSE(fixture.echo_state().hedges.is_open(3, fixture.now));
}

TEST_CASE("a response counts as a replica failure only if the replica is at fault") {
  using balancing::outcome;
  const auto classify = [](rpc::attempt_outcome attempt_result, code status) {
    return classify_response({attempt_result, status, {}, nullptr});
  };
  CHECK(classify(rpc::attempt_outcome::redirected, code::unavailable) == outcome::redirected);
  CHECK(classify(rpc::attempt_outcome::responded, code::ok) == outcome::success);
  CHECK(classify(rpc::attempt_outcome::responded, code::not_found) == outcome::error);
  CHECK(classify(rpc::attempt_outcome::responded, code::resource_exhausted) == outcome::error);
  CHECK(classify(rpc::attempt_outcome::responded, code::internal) == outcome::failure);
  CHECK(classify(rpc::attempt_outcome::responded, code::unavailable) == outcome::failure);
  CHECK(classify(rpc::attempt_outcome::rejected, code::resource_exhausted) == outcome::overloaded);
  CHECK(classify(rpc::attempt_outcome::rejected, code::deadline_exceeded) == outcome::expired);
  CHECK(classify(rpc::attempt_outcome::rejected, code::unavailable) == outcome::failure);
  CHECK(classify(rpc::attempt_outcome::rejected, code::not_found) == outcome::failure);
  CHECK(classify(rpc::attempt_outcome::rejected, code::unimplemented) == outcome::failure);
}

TEST_CASE("only a rejection with UNAVAILABLE marks a replica as temporarily unavailable") {
  attempt_record record;
  record.outcome = rpc::attempt_outcome::rejected;
  record.code = code::unavailable;
  CHECK(retry::is_temporarily_unavailable(record.outcome, record.code));
  record.code = code::resource_exhausted;
  CHECK_FALSE(retry::is_temporarily_unavailable(record.outcome, record.code));
  record.code = code::unavailable;
  record.outcome = rpc::attempt_outcome::responded;
  CHECK_FALSE(retry::is_temporarily_unavailable(record.outcome, record.code));
}
