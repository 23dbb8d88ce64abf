// Tests for how the router treats nodes that are unresponsive, congested, draining, suspected or gone.
#include <map>
#include <set>

#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;
using rpc::idempotency;

}  // namespace

TEST_CASE("an unresponsive node is excluded and its read-only attempts are hedged immediately") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  fixture.start_call(idempotency::read_only);
  const auto first = fixture.last<send_attempt>();
  fixture.core.on_keepalive_timeout(first.to, fixture.now, fixture.out);
  REQUIRE(fixture.sent_count() == 2);
  CHECK(fixture.last<send_attempt>().to != first.to);
  for (int i = 0; i < 20; ++i) {
    fixture.start_call();
    CHECK(fixture.last<send_attempt>().to != first.to);
  }
  SUBCASE("the node is used again after any frame is received from it") {
    fixture.core.on_frame_received(first.to, fixture.now);
    std::set<node_id> used;
    for (int i = 0; i < 60; ++i) {
      fixture.start_call();
      used.insert(fixture.last<send_attempt>().to);
    }
    CHECK(used.contains(first.to));
  }
  SUBCASE("the node is used again after it responds to an attempt") {
    fixture.respond(first.attempt);
    fixture.advance(1ms);
    std::set<node_id> used;
    for (int i = 0; i < 60; ++i) {
      fixture.start_call();
      used.insert(fixture.last<send_attempt>().to);
    }
    CHECK(used.contains(first.to));
  }
  SUBCASE("a second keepalive timeout has no effect") {
    const std::size_t before = fixture.sent_count();
    fixture.core.on_keepalive_timeout(first.to, fixture.now, fixture.out);
    CHECK(fixture.sent_count() == before);
  }
}

TEST_CASE("calls are still sent if every replica is unresponsive") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  for (int i : {1, 2}) fixture.core.on_keepalive_timeout(node_number(i), fixture.now, fixture.out);
  fixture.start_call();
  CHECK(fixture.sent_count() == 1);
}

TEST_CASE(
    "a node that is declared gone gets no new calls and its idempotent calls are sent to another replica") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  fixture.start_call(idempotency::idempotent);
  const auto first = fixture.last<send_attempt>();
  const int number = first.to == node_number(1) ? 1 : 2;
  fixture.set_status(number, node_status::gone);
  REQUIRE(fixture.sent_count() == 2);
  CHECK(fixture.last<send_attempt>().to != first.to);
  for (int i = 0; i < 10; ++i) {
    fixture.start_call();
    CHECK(fixture.last<send_attempt>().to != first.to);
  }
  fixture.respond(first.attempt);  // The node was still alive and responds late.
  CHECK(fixture.last<finish>().winner == first.attempt);
}

TEST_CASE("a congested connection gets no new attempts until it has buffer space") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  fixture.core.on_link_congested(node_number(1), true, fixture.now, fixture.out);
  for (int i = 0; i < 10; ++i) {
    fixture.start_call();
    CHECK(fixture.last<send_attempt>().to == node_number(2));
  }
  fixture.core.on_link_congested(node_number(1), false, fixture.now, fixture.out);
  fixture.start_call();
  CHECK(fixture.last<send_attempt>().to == node_number(1));
}

TEST_CASE("calls wait for buffer space up to max_pending_bytes if every connection is congested") {
  options config;
  config.max_pending_bytes = 10 << 20;
  router_fixture fixture(config);
  fixture.connect_nodes(2);
  const auto set_congested = [&](int node, bool state) {
    fixture.core.on_link_congested(node_number(node), state, fixture.now, fixture.out);
  };
  for (int i : {1, 2}) set_congested(i, true);
  auto large = fixture.spec(rpc::idempotency::none, 1s);
  large.bytes = 4 << 20;
  for (int i = 0; i < 3; ++i) fixture.core.begin(large, fixture.now, fixture.out);
  CHECK(fixture.sent_count() == 0);
  REQUIRE(fixture.finished_count() == 1);  // the third call exceeds `max_pending_bytes`
  CHECK(fixture.last<finish>().failure.code == code::resource_exhausted);
  CHECK(contains(fixture.last<finish>().failure.message,
                 "the calls waiting for buffer space have reached their memory limit"));
  set_congested(2, false);
  CHECK(fixture.sent_count() == 2);
  CHECK(fixture.last<send_attempt>().to == node_number(2));

  set_congested(2, true);
  for (int i = 0; i < 2; ++i) fixture.core.begin(large, fixture.now, fixture.out);
  CHECK(fixture.finished_count() == 1);
  fixture.advance(2s);
  CHECK(fixture.finished_count() == 5);
  const auto completions = fixture.all<finish>();
  CHECK(std::count_if(completions.begin(), completions.end(), [](const finish& completion) {
          return contains(completion.failure.message, "and the call waited 1 s for buffer space");
        }) == 2);
}

TEST_CASE("a draining node gets new attempts only if there is no other replica") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  fixture.set_status(1, node_status::draining);
  for (int i = 0; i < 10; ++i) {
    fixture.start_call();
    CHECK(fixture.last<send_attempt>().to == node_number(2));
  }
  fixture.set_status(2, node_status::gone);
  fixture.start_call();
  CHECK(fixture.last<send_attempt>().to == node_number(1));
}

TEST_CASE("the draining flag in a load report takes effect before the membership update arrives") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  fixture.start_call();
  const auto first = fixture.last<send_attempt>();
  rpc::load_report load;
  load.flags = rpc::load_flag::draining;
  fixture.respond(first.attempt, code::ok, &load);
  for (int i = 0; i < 10; ++i) {
    fixture.start_call();
    CHECK(fixture.last<send_attempt>().to != first.to);
  }
}

TEST_CASE("a suspected node is avoided but not excluded") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  fixture.set_status(1, node_status::serving, true);
  for (int i = 0; i < 3; ++i) {
    fixture.start_call();
    CHECK(fixture.last<send_attempt>().to == node_number(2));
  }
  fixture.link_down(2);
  fixture.start_call();
  CHECK(fixture.last<send_attempt>().to == node_number(1));
}

TEST_CASE("a membership update with an old epoch does not affect a restarted node") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  node_view restarted = fixture.view(1);
  restarted.self.epoch = {2};
  fixture.update_node(restarted);
  fixture.set_status(1, node_status::gone);  // stale: this update has epoch 1, from before the restart
  fixture.start_call();
  CHECK(fixture.sent_count() == 1);
  const auto explanation = fixture.core.explain(fixture.echo, fixture.now);
  REQUIRE(explanation.candidates.size() == 1);
  CHECK(explanation.candidates[0].in_flight == 1);
}

TEST_CASE("a response completes its call even if the replica has been deregistered") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  fixture.start_call();
  const auto sent = fixture.last<send_attempt>();
  node_view without_services = fixture.view(sent.to == node_number(1) ? 1 : 2);
  without_services.services.clear();
  fixture.update_node(without_services);
  fixture.respond(sent.attempt);
  CHECK(fixture.last<finish>().winner == sent.attempt);
  fixture.start_call();
  CHECK(fixture.last<send_attempt>().to != sent.to);
}

TEST_CASE("a replica that rejects calls as overloaded gets less traffic but is not ejected") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  for (int i = 0; i < 60; ++i) {  // let the router learn each replica's latency first
    fixture.start_call();
    fixture.advance(1ms);
    fixture.respond(fixture.last<send_attempt>().attempt);
  }
  std::map<node_id, int> attempt_counts;
  for (int i = 0; i < 300; ++i) {
    fixture.start_call(idempotency::none, 50ms);
    auto sent = fixture.last<send_attempt>();
    if (sent.to == node_number(1)) {
      ++attempt_counts[sent.to];
      fixture.reject(sent.attempt, code::resource_exhausted);
      sent = fixture.last<send_attempt>();
    }
    ++attempt_counts[sent.to];
    fixture.advance(1ms);
    fixture.respond(sent.attempt);
  }
  CHECK(attempt_counts[node_number(1)] < 60);
  for (const auto& candidate : fixture.core.explain(fixture.echo, fixture.now).candidates)
    CHECK(candidate.ejected_until == time_point{});
}

TEST_CASE("the router's clock does not move backward if it is given an earlier time") {
  for (const duration step_back : {duration(1us), duration(2ms), duration(200ms), duration(10s)}) {
    CAPTURE(to_micros(step_back));
    router_fixture lagging, reference;
    for (auto* const fixture : {&lagging, &reference}) warm_up_replicas(*fixture, 5);
    const auto run = [](router_fixture& fixture, duration lag) {
      fixture.advance(1ms);
      fixture.start_call(idempotency::read_only);
      const auto first = fixture.last<send_attempt>();
      const auto spec = fixture.spec(idempotency::read_only);
      const auto now = fixture.now - lag;
      fixture.core.begin(spec, now, fixture.out);
      fixture.core.on_link_congested(first.to, false, now, fixture.out);
      fixture.core.on_response(first.attempt,
                               {rpc::attempt_outcome::rejected, code::resource_exhausted, "overloaded"}, now,
                               fixture.out);
      fixture.core.on_response(fixture.last<send_attempt>().attempt, {}, now, fixture.out);
      fixture.core.tick(now, fixture.out);
      CHECK(fixture.core.now() == fixture.now);
    };
    for (int round = 0; round < 5; ++round) {
      run(lagging, step_back);
      run(reference, 0s);
    }
    const auto sent = lagging.all<send_attempt>();
    const auto expected = reference.all<send_attempt>();
    REQUIRE(sent.size() == expected.size());
    for (std::size_t i = 0; i < sent.size(); ++i) {
      CHECK(sent[i].to == expected[i].to);
      CHECK(sent[i].remaining == expected[i].remaining);
    }
    CHECK(lagging.core.retry_budget(lagging.echo, lagging.now - step_back) ==
          reference.core.retry_budget(reference.echo, reference.now));
  }
}
