// Tests for the probe cycle: direct pings, indirect probes, TCP pings and probe outcomes.
#include "membership/swim/prober.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <vector>

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

/// Advances time until the current probe ends and returns its result. Returns `std::nullopt` if no probe ends
/// within `run_time`.
std::optional<probe_result> run_probe(prober& probes, component_fixture& env, duration run_time) {
  for (const auto end = env.now + run_time; env.now < end;) {
    env.now += 1ms;
    if (const auto finished = probes.tick(env.context())) return finished;
  }
  return std::nullopt;
}

/// Starts a probe and returns its direct ping.
packet start_probe(prober& probes, component_fixture& env, const open_suspicions& suspicions = {}) {
  probes.start_next_by(env.now);
  probes.start_next_probe(suspicions, env.context());
  const auto pings = sent_packets(env.take_actions(), packet_kind::ping);
  REQUIRE(pings.size() == 1);
  return pings[0];
}

}  // namespace

TEST_CASE("a probe tries a direct ping and then three helpers and TCP before it fails") {
  component_fixture env;
  env.add_peers(6);
  env.record_probes(2, 6);
  env.record_probes(2, 6);  // no packet loss so far
  prober probes(env.now);
  const auto ping = start_probe(probes, env);
  CHECK_FALSE(run_probe(probes, env, 499ms));
  CHECK(env.out.packets.empty());
  CHECK_FALSE(run_probe(probes, env, 500ms));
  const auto requests = sent_packets(env.out, packet_kind::ping_request);
  REQUIRE(requests.size() == 3);
  for (const auto& request : requests) {
    CHECK(request.target == ping.target);
    CHECK(request.sequence == ping.sequence);
    CHECK(request.target_address == address_of(ping.target.node.value));
  }
  REQUIRE(env.out.tcp_pings.size() == 1);
  CHECK(env.out.tcp_pings[0].target == ping.target);
  // This nack is ignored, because its sequence number and target do not match the current probe.
  probes.receive_nack(component_fixture::make_packet(requests[0].receiver.node.value, packet_kind::nack));
  auto nack = component_fixture::make_packet(requests[0].receiver.node.value, packet_kind::nack);
  nack.sequence = ping.sequence;
  nack.target = ping.target;
  probes.receive_nack(nack);
  const auto finished = run_probe(probes, env, 1ms);
  REQUIRE(finished);
  CHECK(finished->target == ping.target);
  CHECK(finished->outcome == probe_outcome::failed);
  CHECK(finished->helper_count == 3);
  CHECK(finished->missed_nacks == 2);
  CHECK_FALSE(run_probe(probes, env, 10s));  // the result is returned only once
}

TEST_CASE("an ack from the target ends the probe and measures the round-trip time") {
  component_fixture env;
  env.add_member(2);
  prober probes(env.now);
  const auto ping = start_probe(probes, env);
  env.now += 80ms;
  auto wrong_sequence = component_fixture::make_ack(ping);
  wrong_sequence.sequence += 1;
  CHECK_FALSE(probes.receive_ack(wrong_sequence, env.context()));
  auto wrong_epoch = component_fixture::make_ack(ping);
  wrong_epoch.from = wrong_epoch.target = identity_of(2, 9);
  CHECK_FALSE(probes.receive_ack(wrong_epoch, env.context()));
  const auto finished = probes.receive_ack(component_fixture::make_ack(ping), env.context());
  REQUIRE(finished);
  CHECK(finished->outcome == probe_outcome::direct);
  CHECK(env.table.contact_of({2}).rtt.smoothed() == 80ms);
  CHECK(env.table.contact_of({2}).last_heard == env.now);
  CHECK(env.stats.acks == 1);
  CHECK_FALSE(probes.receive_ack(component_fixture::make_ack(ping), env.context()));
}

TEST_CASE("a probe succeeds indirectly if other evidence shows that the target is alive") {
  component_fixture env;
  env.add_peers(3);
  prober probes(env.now);
  SUBCASE("a helper forwards the target's ack") {
    const auto ping = start_probe(probes, env);
    auto forwarded_ack = component_fixture::make_ack(ping);
    forwarded_ack.from = ping.target == identity_of(2) ? identity_of(3) : identity_of(2);
    CHECK(probes.receive_ack(forwarded_ack, env.context())->outcome == probe_outcome::indirect);
    CHECK(env.table.contact_of(ping.target.node).last_heard == time_point::min());
  }
  SUBCASE("the target responds to a TCP ping") {
    const auto ping = start_probe(probes, env);
    CHECK_FALSE(probes.on_tcp_ping_ack({ping.target.node, {9}}, env.context()));
    CHECK(probes.on_tcp_ping_ack(ping.target, env.context())->outcome == probe_outcome::indirect);
    CHECK(env.stats.tcp_fallback_acks == 1);
  }
  SUBCASE("the target responds to an RPC") {
    const auto ping = start_probe(probes, env);
    env.now += 10ms;
    env.table.record_contact(ping.target, env.now);
    CHECK(run_probe(probes, env, 2s)->outcome == probe_outcome::indirect);
  }
}

TEST_CASE("an unhealthy node probes less often and waits longer for acks") {
  component_fixture env;
  env.add_member(2);
  env.health.adjust(2);
  prober probes(env.now);
  (void)start_probe(probes, env);
  CHECK(probes.next_deadline() == env.now + 3 * env.settings.max_probe_timeout);
  probes.cancel();
  CHECK(probes.next_deadline() == env.now + 3 * env.settings.probe_interval);
  probes.start_next_by(env.now + 1s);
  CHECK(probes.next_deadline() == env.now + 1s);
}

TEST_CASE("members that failed a partition check are not probed while other members remain") {
  component_fixture env;
  env.add_peers(5);
  open_suspicions suspicions;
  for (const std::uint64_t unresponsive : {2, 3, 4}) {
    suspicions.add({unresponsive},
                   suspicion({1}, reporter_trust::trusted, suspicion_bounds_for(env.settings, 5), env.now));
    suspicions.set_verified({unresponsive}, true);
  }
  prober probes(env.now);
  for (int attempt = 0; attempt < 20; ++attempt)
    CHECK(start_probe(probes, env, suspicions).target == identity_of(5));
}

TEST_CASE("a cancelled probe sends no further packets and has no result") {
  component_fixture env;
  env.add_member(2);
  prober probes(env.now);
  const auto ping = start_probe(probes, env);
  probes.cancel(node_id{3});
  probes.cancel(node_id{2});
  CHECK_FALSE(run_probe(probes, env, 990ms));
  CHECK_FALSE(probes.receive_ack(component_fixture::make_ack(ping), env.context()));
  CHECK(env.out.packets.empty());
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("a late ack within the protocol period counts and updates the round-trip time") {
  swim_fixture env;
  env.add_peers(2);
  const auto probe = env.next_probe();
  env.run(800ms, [](std::uint64_t) { return false; });
  env.ack(probe);
  CHECK(env.node.find({2})->round_trip == 800ms);
  CHECK(env.node.stats().acks == 1);
  env.run(300ms);
  CHECK(env.state_of(2) == state::alive);
}

TEST_CASE("a ping is retried before a suspicion is raised only if packet loss is frequent") {
  const auto pings_of_failed_probe = [](swim_fixture& env) {
    env.take_actions();
    const auto probe = env.next_probe();
    env.run(990ms, [](std::uint64_t) { return false; });
    auto target_pings = sent_packets(env.take_actions(), packet_kind::ping);
    std::erase_if(target_pings, [&](const packet& ping) { return ping.target != probe.target; });
    return target_pings;
  };
  swim_fixture lossless;
  lossless.add_peers(20);
  lossless.run(30s);
  CHECK(pings_of_failed_probe(lossless).size() == 1);

  swim_fixture env;
  env.add_peers(20);
  // Every other ping is lost, so the retry of a lost ping always arrives.
  int pings = 0;
  env.run(30s, [&](std::uint64_t) { return ++pings % 2 == 0; });
  CHECK(env.node.stats().suspicions == 0);
  const auto retried_pings = pings_of_failed_probe(env);
  CHECK(retried_pings.size() >= 3);
  CHECK(retried_pings.size() <= 5);
  // Distinct sequence numbers let the prober determine from an ack whether the first ping was lost.
  CHECK(retried_pings[0].sequence != retried_pings[1].sequence);
  env.run(20ms, [](std::uint64_t) { return false; });
  CHECK(env.state_of(retried_pings[0].target.node.value) == state::suspect);
}

TEST_CASE("a witness probes a new suspect ahead of the regular probe order") {
  auto config = swim_fixture::test_options();
  // More witnesses (members that probe a new suspect early) than nodes, so this node is always one of them.
  config.suspicion_witnesses = 16;
  swim_fixture env(config);
  env.add_peers(9);
  env.run(5s);
  for (const std::uint64_t suspect : {4, 7, 2}) {
    env.gossip(3, {make_report(suspect, state::suspect, 3, env.node.find({suspect})->incarnation)});
    const auto probe = env.next_probe();
    CHECK(probe.target == identity_of(suspect));
    env.ack(probe);
    env.gossip(suspect, {make_update(suspect, state::alive, env.node.find({suspect})->incarnation + 1)});
    env.run(3s);
  }
  env.gossip(3, {make_report(5, state::suspect, 3)});
  env.gossip(5, {make_update(5, state::alive, 1)});  // node 5 refutes before it is probed
  env.take_actions();
  env.run(16s);
  std::set<std::uint64_t> probed;
  for (const auto& ping : sent_packets(env.out, packet_kind::ping)) probed.insert(ping.target.node.value);
  CHECK(probed.size() == 8);
}

TEST_CASE("a peer that responds only to TCP pings stays alive") {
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
}

TEST_CASE("a node that loses packets to many peers suspects none of them if they respond to TCP pings") {
  swim_fixture env;
  env.add_peers(20);
  for (int i = 0; i < 600; ++i) {
    env.run(100ms, [](std::uint64_t peer) { return peer % 2 == 0; });
    for (const auto& tcp_ping : env.take_actions().tcp_pings)
      env.node.on_tcp_ping_ack(tcp_ping.target, env.now, env.out);
  }
  CHECK(env.node.stats().suspicions == 0);
}
