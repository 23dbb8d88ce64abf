// Tests for isolation detection and partition checks. A node that reaches almost no peers considers itself
// isolated. It then pings all members (a partition check) to learn whether they or its own network failed.
#include "membership/swim/isolation.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "component_fixture.hpp"
#include "membership/swim/partition_check.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("an isolated node starts a partition check when it receives a message") {
  component_fixture env;
  env.add_peers(30);
  isolation isolation_state;
  CHECK_FALSE(isolation_state.on_contact(env.context()));
  CHECK(isolation_state.next_deadline() == never);
  const auto max_timeout = suspicion_bounds_for(env.settings, 30).max_timeout;
  env.now += max_timeout;
  isolation_state.begin(env.now);
  env.now += 1s;
  CHECK(isolation_state.on_contact(env.context()));  // the first message after a long outage
  CHECK(isolation_state.since() == env.now);
  CHECK(isolation_state.next_deadline() == env.now);
  CHECK_FALSE(isolation_state.on_contact(env.context()));
  isolation_state.end();
  CHECK_FALSE(isolation_state.is_isolated());
}

TEST_CASE("a partition check ends if its sample responds and is rate limited and can be disabled") {
  component_fixture env;
  env.add_peers(30);
  isolation isolation_state;
  isolation_state.start_partition_check(env.context());
  CHECK(isolation_state.run_partition_check(true, env.context()).empty());
  const auto pings = sent_packets(env.take_actions(), packet_kind::ping);
  REQUIRE(pings.size() == partition_check::sample_size);
  for (const auto& ping : pings) isolation_state.receive_ack(ping.target, ping.sequence);
  env.now = isolation_state.next_deadline();
  CHECK(isolation_state.is_partition_check_due(env.now));
  CHECK_FALSE(isolation_state.record_sample_acks(env.context()));  // the node is not isolated
  CHECK(isolation_state.run_partition_check(true, env.context()).empty());
  CHECK(env.out.packets.empty());
  CHECK(isolation_state.next_deadline() == never);
  isolation_state.start_partition_check(env.context());
  CHECK(isolation_state.next_deadline() == never);
  env.now += suspicion_bounds_for(env.settings, 30).min_timeout;
  isolation_state.start_partition_check(env.context());
  CHECK(isolation_state.next_deadline() == env.now);
  isolation_state.cancel_partition_check();

  env.settings.isolation_percent = 0;
  isolation disabled;
  disabled.start_partition_check(env.context());
  CHECK(disabled.next_deadline() == never);
}

TEST_CASE("an isolated node counts the acks from the sample as probes if there are enough of them") {
  component_fixture env;
  env.add_peers(30);
  isolation isolation_state;
  isolation_state.begin(env.now);
  isolation_state.start_partition_check(env.context());
  (void)isolation_state.run_partition_check(true, env.context());
  const auto pings = sent_packets(env.take_actions(), packet_kind::ping);
  for (std::size_t i = 0; i < 4; ++i) isolation_state.receive_ack(pings[i].target, pings[i].sequence);
  // At least 30% of the 16 sampled members must respond, so four acks are one too few.
  CHECK_FALSE(isolation_state.record_sample_acks(env.context()));
  isolation_state.receive_ack(pings[4].target, pings[4].sequence);
  CHECK(isolation_state.record_sample_acks(env.context()));
  CHECK(env.probes.recent_reached_count() == 5);
}

TEST_CASE("a conclusive partition check returns the unresponsive members") {
  component_fixture env;
  env.add_peers(60);
  isolation isolation_state;
  isolation_state.begin(env.now);
  isolation_state.start_partition_check(env.context());
  std::vector<identity> unresponsive;
  for (int batch = 0; batch < 20 && isolation_state.next_deadline() != never; ++batch) {
    env.now = isolation_state.next_deadline();
    unresponsive = isolation_state.run_partition_check(true, env.context());
    for (const auto& ping : sent_packets(env.take_actions(), packet_kind::ping))
      if (ping.target.node.value <= 5) isolation_state.receive_ack(ping.target, ping.sequence);
  }
  CHECK(unresponsive.size() == 55);
  for (const auto& peer : unresponsive) CHECK(peer.node.value > 5);
}

TEST_CASE("a partition check that is no longer needed stops after its sample") {
  component_fixture env;
  env.add_peers(60);
  isolation isolation_state;
  isolation_state.start_partition_check(env.context());
  (void)isolation_state.run_partition_check(true, env.context());
  env.take_actions();
  env.now = isolation_state.next_deadline();
  CHECK(isolation_state.run_partition_check(false, env.context()).empty());
  CHECK(env.out.packets.empty());
  CHECK(isolation_state.next_deadline() == never);
}

// --- Tests with the complete state machine ----------------------------------------------------------

namespace {

/// Builds a cluster of 100 nodes in which nodes 51 to 100 are suspected. Nodes 2 to 11 each report five of
/// them.
void suspect_half(swim_fixture& env) {
  env.add_peers(100);
  env.run(30s);
  env.take_actions();
  for (std::uint64_t peer = 51; peer <= 100; ++peer)
    env.gossip(2 + peer % 10, {make_report(peer, state::suspect, 2 + peer % 10)});
}

}  // namespace

TEST_CASE("a node that gets no acks considers itself isolated and declares no deaths for hours") {
  swim_fixture env;
  env.add_peers(20);
  env.run(30s);
  env.take_actions();
  env.run(2h, no_responses);
  CHECK(env.node.is_isolated());
  CHECK(env.node.stats().isolations == 1);
  CHECK(env.node.stats().deferred_deaths > 0);
  CHECK(env.node.stats().deaths == 0);
  CHECK(std::count_if(env.out.warnings.begin(), env.out.warnings.end(), [](const std::string& warning) {
          return warning.find("isolated") != std::string::npos;
        }) == 1);
  for (std::uint64_t peer = 2; peer <= 20; ++peer) CHECK(env.state_of(peer) != state::dead);
  env.take_actions();
  for (int second = 0; second < 100; ++second) {
    // A suspect learns of the suspicion from the ping, and refutes it.
    for (std::uint64_t peer = 2; peer <= 20; ++peer)
      if (env.state_of(peer) == state::suspect)
        env.gossip(peer, {make_update(peer, state::alive, env.node.find({peer})->incarnation + 1)});
    env.run(1s);
  }
  CHECK_FALSE(env.node.is_isolated());
  CHECK(env.out.warnings.size() == 1);
  CHECK(env.node.stats().deaths == 0);
  CHECK(env.node.local_health() == 0);
}

TEST_CASE("a node raises no suspicions for a while after it becomes isolated") {
  swim_fixture env;
  env.add_peers(20);
  env.run(30s, no_responses);
  REQUIRE(env.node.is_isolated());
  const auto previous_suspicions = env.node.stats().suspicions;
  env.run(20s, no_responses);
  CHECK(env.node.stats().suspicions == previous_suspicions);
}

TEST_CASE("a survivor of a mass failure soon declares the others dead after notifying them") {
  swim_fixture env;
  env.add_peers(200);
  env.run(30s);
  env.take_actions();
  // Node 200 must be among the nodes that still respond, because `swim_fixture::digest` keeps sending pings
  // that claim to come from it.
  const auto responds = [](std::uint64_t peer) { return peer <= 9 || peer == 200; };
  env.run(60s, no_responses);
  REQUIRE(env.node.is_isolated());
  env.ping(9);
  env.run(20s, responds);
  CHECK(env.node.stats().isolations >= 1);
  CHECK_FALSE(env.node.is_isolated());
  CHECK(env.node.local_health() < env.settings.max_local_health_multiplier);
  std::map<state, int> state_counts;
  for (std::uint64_t peer = 2; peer <= 199; ++peer) ++state_counts[env.state_of(peer)];
  CHECK(state_counts[state::dead] == 190);
  CHECK(state_counts[state::alive] == 8);
  std::set<std::uint64_t> notified;
  for (const auto& ping : sent_packets(env.out, packet_kind::ping))
    if (const auto* notice = find_update(ping, ping.target.node.value);
        notice && notice->state == state::suspect)
      notified.insert(ping.target.node.value);
  CHECK(notified.size() >= 190);
}

TEST_CASE("a survivor whose helpers are silent does not wait for the isolation") {
  swim_fixture env;
  env.add_peers(30);
  env.run(30s);
  const auto responds = [](std::uint64_t peer) { return peer <= 10; };
  env.run(suspicion_bounds_for(env.settings, 30).min_timeout + 10s, responds);
  CHECK(env.node.stats().isolations == 0);
  for (std::uint64_t peer = 2; peer <= 30; ++peer)
    CHECK(env.state_of(peer) == (responds(peer) ? state::alive : state::dead));
}

TEST_CASE("a node with heavy packet loss runs partition checks but declares no deaths") {
  for (const std::uint64_t cluster_size : {20, 200}) {
    CAPTURE(cluster_size);
    swim_fixture env;
    env.add_peers(cluster_size);
    env.run(30s);
    random_source random(3);
    const auto responds_rarely = [&](std::uint64_t) { return random.uniform() < .1; };
    int check_count = 0;
    for (int second = 0; second < 300; ++second) {
      if (env.node.is_isolated() && second % 10 == 0) env.ping(2);
      env.run(1s, responds_rarely);
      check_count += sent_packets(env.out, packet_kind::ping).size() > 20 ? 1 : 0;
      env.take_actions();
    }
    CHECK(env.node.stats().isolations >= 1);
    CHECK(check_count >= 1);
    CHECK(env.node.stats().deaths == 0);
  }
}

TEST_CASE("a large number of suspects triggers a partition check that soon confirms the deaths") {
  swim_fixture env;
  suspect_half(env);
  const auto responds = [](std::uint64_t peer) { return peer <= 50; };
  env.run(suspicion_bounds_for(env.settings, 100).min_timeout + 5s, responds);
  CHECK_FALSE(env.node.is_isolated());
  for (std::uint64_t peer = 2; peer <= 100; ++peer)
    CHECK(env.state_of(peer) == (responds(peer) ? state::alive : state::dead));
}

TEST_CASE("a partition check suspects nobody if other members reach those that this node cannot") {
  swim_fixture env;
  suspect_half(env);
  for (int step = 0; step < 150; ++step) {
    env.run(100ms, [](std::uint64_t peer) { return peer <= 45; });
    for (const auto& request : sent_packets(env.take_actions(), packet_kind::ping_request)) {
      auto forwarded = env.make_packet(2, packet_kind::ack);
      forwarded.target = request.target;
      forwarded.sequence = request.sequence;
      env.receive(forwarded);
    }
  }
  for (std::uint64_t peer = 46; peer <= 50; ++peer) CHECK(env.state_of(peer) == state::alive);
}

TEST_CASE("no full partition check runs for false suspicions or a single reporter or if disabled") {
  swim_fixture false_alarm;
  suspect_half(false_alarm);
  false_alarm.run(2s);
  CHECK(sent_packets(false_alarm.out, packet_kind::ping).size() >= partition_check::sample_size);
  CHECK(sent_packets(false_alarm.out, packet_kind::ping).size() < 2 * partition_check::sample_size);

  swim_fixture single_reporter;
  single_reporter.add_peers(100);
  single_reporter.run(30s);
  single_reporter.take_actions();
  for (std::uint64_t peer = 51; peer <= 100; ++peer)
    single_reporter.gossip(2, {make_report(peer, state::suspect, 2)});
  single_reporter.run(2s);
  CHECK(sent_packets(single_reporter.out, packet_kind::ping).size() < partition_check::sample_size);

  auto settings = swim_fixture::test_options();
  settings.isolation_percent = 0;
  swim_fixture disabled(settings);
  suspect_half(disabled);
  disabled.run(2s, no_responses);
  CHECK(sent_packets(disabled.out, packet_kind::ping).size() < partition_check::sample_size);
}

TEST_CASE("a few acks end the isolation when the network recovers and leave no suspects") {
  for (const std::uint64_t cluster_size : {5, 60}) {
    CAPTURE(cluster_size);
    swim_fixture env;
    env.add_peers(cluster_size);
    env.run(30s);
    env.run(10min, no_responses);
    REQUIRE(env.node.is_isolated());
    env.take_actions();
    env.ping(3);
    env.run(1s);
    CHECK_FALSE(env.node.is_isolated());
    CHECK(sent_packets(env.out, packet_kind::ping).size() <= 2 * partition_check::sample_size);
    for (std::uint64_t peer = 2; peer <= cluster_size; ++peer) CHECK(env.state_of(peer) == state::alive);
  }
}

TEST_CASE("the result of a partition check is discarded after evidence to the contrary") {
  const auto responds = [](std::uint64_t peer) { return peer <= 9 || peer == 200; };
  const auto run_until_suspected = [&](swim_fixture& env) {
    env.add_peers(200);
    env.run(30s);
    env.run(60s, no_responses);
    REQUIRE(env.node.is_isolated());
    env.ping(9);
    while (env.state_of(100) != state::suspect) env.run(100ms, responds);
  };
  // In this scenario, the node loses contact with all peers again before its suspicions expire.
  swim_fixture isolated_again;
  run_until_suspected(isolated_again);
  isolated_again.run(5min, no_responses);
  CHECK(isolated_again.node.is_isolated());
  CHECK(isolated_again.node.stats().deaths == 0);

  swim_fixture healed;  // In this scenario, the suspects become reachable again and refute the suspicions.
  run_until_suspected(healed);
  for (int step = 0; step < 200; ++step) {
    healed.run(100ms);
    for (const auto& ping : sent_packets(healed.take_actions(), packet_kind::ping)) {
      const auto peer = ping.target.node.value;
      if (const auto* notice = find_update(ping, peer); notice && notice->state == state::suspect)
        healed.gossip(peer, {make_update(peer, state::alive, notice->incarnation + 1)});
    }
  }
  CHECK(healed.node.stats().deaths == 0);
  CHECK(healed.state_of(100) == state::alive);
}
