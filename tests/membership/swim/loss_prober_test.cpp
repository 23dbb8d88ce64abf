// Tests for the extra pings that measure packet loss to individual peers.
#include "membership/swim/loss_prober.hpp"

#include <map>
#include <vector>

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

/// Records enough successful probes for the node to conclude that its normal packet loss is zero.
void establish_baseline(component_fixture& env) { env.record_probes(2, 17); }

}  // namespace

TEST_CASE("loss is measured only with a low baseline and if too few members already report the peer") {
  component_fixture env;
  env.add_peers(20);
  loss_prober watcher(30);
  watcher.watch({2}, env.context());
  CHECK(watcher.next_deadline() == never);
  env.record_probes(2, 17, probe_outcome::indirect);
  watcher.watch({2}, env.context());
  // This node does not start measuring packet loss to node 2, because loss to many peers suggests a problem
  // with its own network.
  CHECK(watcher.next_deadline() == never);
  establish_baseline(env);
  for (const std::uint64_t reporter : {11, 12, 13, 14})
    env.table.apply_loss_reports({reporter}, {}, {{2}}, 3);
  watcher.watch({2}, env.context());
  CHECK(watcher.next_deadline() == never);
  watcher.watch({3}, env.context());
  CHECK(watcher.next_deadline() == env.now);
}

TEST_CASE("a watched peer is pinged twice per period and is lossy if the pings expire") {
  component_fixture env;
  env.add_peers(20);
  establish_baseline(env);
  loss_prober watcher(30);
  watcher.watch({2}, env.context());
  int pings = 0;
  bool any_expired = false;
  for (const auto end = env.now + 3s; env.now < end; env.now = watcher.next_deadline()) {
    any_expired |= watcher.tick(env.context());
    pings += static_cast<int>(sent_packets(env.take_actions(), packet_kind::ping).size());
  }
  CHECK(pings == 6);
  CHECK(any_expired);
  CHECK(watcher.lossy_peers() == std::vector<node_id>{{2}});
  watcher.forget_all();
  watcher.cancel_pings();
  CHECK(watcher.lossy_peers().empty());
  CHECK(watcher.next_deadline() == never);
}

TEST_CASE("a loss probe accepts only its target's ack and records it as contact") {
  component_fixture env;
  env.add_peers(20);
  establish_baseline(env);
  loss_prober watcher(30);
  watcher.watch({2}, env.context());
  CHECK_FALSE(watcher.tick(env.context()));
  const auto ping = sent_packets(env.take_actions(), packet_kind::ping).at(0);
  auto unrelated_ack = component_fixture::make_ack(ping);
  unrelated_ack.from = identity_of(3);
  CHECK_FALSE(watcher.receive_ack(unrelated_ack, env.context()));
  CHECK(watcher.receive_ack(component_fixture::make_ack(ping), env.context()));
  CHECK(env.table.find_contact({2})->last_heard == env.now);
  CHECK_FALSE(watcher.receive_ack(component_fixture::make_ack(ping), env.context()));
}

TEST_CASE("a dead or forgotten peer is no longer watched") {
  component_fixture env;
  env.add_peers(20);
  establish_baseline(env);
  loss_prober watcher(30);
  watcher.watch({2}, env.context());
  watcher.watch({3}, env.context());
  watcher.forget({3});
  env.table.set_state(env.record_of(2), state::dead, {}, env.random, env.now);
  CHECK_FALSE(watcher.tick(env.context()));
  CHECK(env.out.packets.empty());
  CHECK(watcher.next_deadline() == never);
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("a peer that responds only to TCP pings stays alive and is published as lossy") {
  swim_fixture env;
  env.add_peers(20);
  env.run(20s);
  const auto lossy_peer = env.next_probe().target.node.value;
  const auto responds = [&](std::uint64_t peer) { return peer != lossy_peer; };
  env.take_actions();
  env.run(600ms, responds);
  const auto tcp_pings = env.take_actions().tcp_pings;
  REQUIRE(tcp_pings.size() == 1);
  CHECK(tcp_pings[0].target == identity_of(lossy_peer));
  CHECK(tcp_pings[0].address == address_of(lossy_peer));
  env.node.on_tcp_ping_ack(identity_of(lossy_peer), env.now, env.out);
  CHECK(env.node.stats().tcp_fallback_acks == 1);
  for (int i = 0; i < 100; ++i) {
    env.run(100ms, responds);
    for (const auto& tcp_ping : env.take_actions().tcp_pings)
      env.node.on_tcp_ping_ack(tcp_ping.target, env.now, env.out);
  }
  CHECK(env.state_of(lossy_peer) == state::alive);
  CHECK(env.node.self().attributes->lossy_peers == std::vector<node_id>{{lossy_peer}});
  CHECK(env.node.self().incarnation == 1);
  env.run(60s);
  CHECK(env.node.self().attributes->lossy_peers.empty());
  CHECK(env.node.self().incarnation == 2);
}

TEST_CASE("a node measures the loss to a peer about 40% of the time after the peer refutes its suspicion") {
  int watched_runs = 0;
  for (int run = 0; run < 60; ++run) {
    CAPTURE(run);
    swim_fixture env;
    env.add_peers(20);
    env.run(20s + run * 1s);
    const auto unresponsive = env.next_probe().target.node.value;
    env.run(1500ms, [&](std::uint64_t peer) { return peer != unresponsive; });
    REQUIRE(env.state_of(unresponsive) == state::suspect);
    const std::uint64_t other_suspect = unresponsive == 5 ? 6 : 5;
    env.gossip(other_suspect == 3 ? 4 : 3, {make_report(other_suspect, state::suspect, 3)});
    env.gossip(unresponsive, {make_update(unresponsive, state::alive, 1)});
    env.gossip(other_suspect, {make_update(other_suspect, state::alive, 1)});
    env.take_actions();
    env.run(3s);
    std::map<std::uint64_t, int> ping_counts;
    for (const auto& ping : sent_packets(env.out, packet_kind::ping)) ++ping_counts[ping.target.node.value];
    watched_runs += ping_counts[unresponsive] >= 5 ? 1 : 0;
    CHECK(ping_counts[other_suspect] <= 2);
  }
  CHECK(watched_runs > 12);
  CHECK(watched_runs < 36);
}

TEST_CASE("a node that loses packets to many peers publishes none of them as lossy") {
  swim_fixture env;
  env.add_peers(20);
  for (int i = 0; i < 600; ++i) {
    env.run(100ms, [](std::uint64_t peer) { return peer % 2 == 0; });
    for (const auto& tcp_ping : env.take_actions().tcp_pings)
      env.node.on_tcp_ping_ack(tcp_ping.target, env.now, env.out);
  }
  CHECK(env.node.self().attributes->lossy_peers.empty());
  CHECK(env.node.stats().suspicions == 0);
}
