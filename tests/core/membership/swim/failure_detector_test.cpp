// Tests for the failure detector: raising and confirming suspicions, and declaring members dead.
#include "membership/swim/failure_detector.hpp"

#include <algorithm>
#include <vector>

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

/// Makes each of `reporters` report `node` as suspect.
void report_suspect(failure_detector& detector, component_fixture& env, std::uint64_t node,
                    const std::vector<std::uint64_t>& reporters) {
  for (const auto reporter : reporters) {
    if (env.state_of(node) == state::alive)
      detector.set_state(env.record_of(node), state::suspect, {{reporter}}, env.context());
    else
      detector.confirm(env.record_of(node), {{reporter}}, propagation_mode::rebroadcast, env.context());
  }
}

}  // namespace

TEST_CASE("only suspects have an open suspicion") {
  component_fixture env;
  env.add_peers(9);
  failure_detector detector(env.settings);
  detector.set_state(env.record_of(2), state::suspect, {{3}}, env.context());
  CHECK(detector.suspicions().find({2}) != nullptr);
  CHECK(env.table.find_report({2})->reporter == node_id{3});
  detector.set_state(env.record_of(2), state::alive, {}, env.context());
  CHECK(detector.suspicions().find({2}) == nullptr);
  CHECK(env.table.find_report({2}) == nullptr);
  detector.set_state(env.record_of(2), state::dead, {{3}}, env.context());
  CHECK(detector.suspicions().size() == 0);
  CHECK(env.record_of(2).state_since == env.now);
  CHECK(env.table.find_report({2})->reporter == node_id{3});
}

TEST_CASE("a failed probe raises a new suspicion or confirms an existing one") {
  component_fixture env;
  env.add_peers(9);
  failure_detector detector(env.settings);
  const isolation not_isolated;
  detector.suspect(env.record_of(2), not_isolated, env.context());
  CHECK(env.state_of(2) == state::suspect);
  CHECK(env.stats.suspicions == 1);
  CHECK(env.take_events() == event_kinds{event_kind::suspected});
  CHECK(sent_packets(env.out, packet_kind::gossip).size() == 3);
  detector.set_state(env.record_of(3), state::suspect, {{4}}, env.context());
  detector.suspect(env.record_of(3), not_isolated, env.context());
  CHECK_FALSE(detector.suspicions().find({3})->has_single_reporter());
  CHECK(env.stats.suspicions == 1);
}

TEST_CASE("an isolated node raises no suspicions until the maximum suspicion timeout has elapsed") {
  component_fixture env;
  env.add_peers(9);
  failure_detector detector(env.settings);
  isolation isolated;
  isolated.begin(env.now);
  detector.suspect(env.record_of(2), isolated, env.context());
  CHECK(env.state_of(2) == state::alive);
  env.now += suspicion_bounds_for(env.settings, 9).max_timeout;
  detector.suspect(env.record_of(2), isolated, env.context());
  CHECK(env.state_of(2) == state::suspect);
}

TEST_CASE("a node retracts only the suspicions that no other member has reported") {
  component_fixture env;
  env.add_peers(9);
  failure_detector detector(env.settings);
  report_suspect(detector, env, 2, {1});
  report_suspect(detector, env, 3, {4});
  report_suspect(detector, env, 5, {1, 4});
  detector.retract_own_suspicions(env.context());
  CHECK(env.state_of(2) == state::alive);
  CHECK(env.state_of(3) == state::suspect);
  CHECK(env.state_of(5) == state::suspect);
  CHECK(env.take_events() == event_kinds{event_kind::refuted});
}

TEST_CASE("a partition check verifies open suspicions and raises new ones") {
  component_fixture env;
  env.add_peers(9);
  failure_detector detector(env.settings);
  report_suspect(detector, env, 2, {3});
  detector.mark_unresponsive({identity_of(2), identity_of(4), identity_of(5, 9), identity_of(77)},
                             env.context());
  CHECK(detector.suspicions().is_verified({2}));
  CHECK(detector.suspicions().is_verified({4}));
  CHECK(env.state_of(5) == state::alive);
}

TEST_CASE("a suspect is notified once more if another one has proved to be alive") {
  component_fixture env;
  env.add_peers(9);
  env.settings.death_batch_window = 0s;
  failure_detector detector(env.settings);
  report_suspect(detector, env, 2, {3, 4, 5, 6});
  report_suspect(detector, env, 7, {3, 4, 5, 6});
  env.now += suspicion_bounds_for(env.settings, 9).min_timeout;
  env.record_probes(3, 6);
  detector.set_state(*env.table.find({7}), state::alive, {}, env.context());
  CHECK(detector.tick({}, env.context()).empty());
  CHECK(sent_packets(env.take_actions(), packet_kind::ping).size() == 1);
  env.now += env.settings.probe_interval;
  env.record_probes(3, 6);
  CHECK(detector.tick({}, env.context()) == std::vector<node_id>{{2}});
}

TEST_CASE("an expired suspicion becomes a death only with several reporters and no recent contact") {
  component_fixture env;
  env.add_peers(9);
  env.settings.death_batch_window = 0s;
  failure_detector detector(env.settings);
  const isolation not_isolated;
  report_suspect(detector, env, 2, {3, 4, 5, 6});
  report_suspect(detector, env, 7, {3});
  report_suspect(detector, env, 8, {3, 4, 5, 6});
  env.now += suspicion_bounds_for(env.settings, 9).max_timeout;
  env.record_probes(3, 6);
  env.table.record_contact(identity_of(8), env.now);
  CHECK(detector.tick(not_isolated, env.context()) == std::vector<node_id>{{2}});
  CHECK(env.state_of(2) == state::dead);
  CHECK(env.state_of(7) == state::suspect);
  CHECK(env.state_of(8) == state::suspect);
  CHECK(env.stats.deaths == 1);
  CHECK(env.stats.deferred_deaths == 1);
  // The detector requests a full state exchange (sync), because another member may know whether node 7 is
  // dead or alive.
  CHECK(env.out.syncs.size() == 1);
  std::size_t notice_count = 0;
  for (const auto& ping : sent_packets(env.out, packet_kind::ping))
    notice_count += find_update(ping, ping.target.node.value) != nullptr ? 1 : 0;
  CHECK(notice_count == 2);  // node 2 is notified that it is dead, and node 7 that it is suspected
  CHECK(detector.tick(not_isolated, env.context()).empty());
}

TEST_CASE("an isolated node declares a death only after another report or after reconnect_timeout") {
  component_fixture env;
  env.add_peers(9);
  env.settings.death_batch_window = 0s;
  failure_detector detector(env.settings);
  report_suspect(detector, env, 2, {1});
  report_suspect(detector, env, 3, {1});
  env.now += 1s;
  isolation isolated;
  isolated.begin(env.now);
  env.now += 1s;
  report_suspect(detector, env, 3, {4});
  env.now += suspicion_bounds_for(env.settings, 9).max_timeout;
  CHECK(detector.tick(isolated, env.context()) == std::vector<node_id>{{3}});
  CHECK(env.out.syncs.empty());
  env.now += env.settings.reconnect_timeout;
  CHECK(detector.tick(isolated, env.context()) == std::vector<node_id>{{2}});
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("independent reporters shorten a suspicion but repeated reports from one do not") {
  swim_fixture env;
  env.add_peers(9);
  env.gossip(3, {make_report(2, state::suspect, 3)});
  for (int i = 0; i < 5; ++i) env.gossip(3, {make_report(2, state::suspect, 3)});
  env.run(6s);
  CHECK(env.state_of(2) == state::suspect);
  for (const std::uint64_t reporter : {4, 5, 6})
    env.gossip(reporter, {make_report(2, state::suspect, reporter)});
  env.run(1s);
  CHECK(env.state_of(2) == state::dead);
  CHECK(env.node.stats().stalls == 0);
}

TEST_CASE("an RPC response counts as an ack and keeps a suspect from being declared dead") {
  swim_fixture env;
  env.add_peers(2);
  for (int i = 0; i < 300; ++i) {
    env.run(100ms, [](std::uint64_t) { return false; });
    env.node.record_contact(identity_of(2), env.now);
    env.node.record_contact(identity_of(2, 9), env.now);
    env.node.record_contact(identity_of(99), env.now);
  }
  CHECK(env.state_of(2) == state::alive);
  env.gossip(3, {make_report(2, state::suspect, 3)});
  for (int i = 0; i < 100; ++i) {
    env.run(100ms, [](std::uint64_t) { return false; });
    env.node.record_contact(identity_of(2), env.now);
  }
  CHECK(env.state_of(2) == state::suspect);
  env.run(7s, [](std::uint64_t) { return false; });
  CHECK(env.state_of(2) == state::dead);
}

TEST_CASE("two survivors of a mass failure declare the others dead but a sole survivor waits a day" *
          doctest::test_suite("slow")) {
  swim_fixture env;
  env.add_peers(10);
  const auto responds = [](std::uint64_t peer) { return peer == 2; };
  for (int i = 0; i < 300; ++i) {
    env.run(1s, responds);
    // Node 2, the only other survivor, suspects the same members. Its probes fail too, so its reports carry a
    // poor health score (8).
    for (std::uint64_t peer = 3; i > 60 && peer <= 10; ++peer)
      env.gossip(2, {make_report_with_health(peer, state::suspect, 2, 8)});
  }
  for (std::uint64_t peer = 3; peer <= 10; ++peer) CHECK(env.state_of(peer) == state::dead);
  CHECK(env.state_of(2) == state::alive);

  swim_fixture alone;
  alone.add_peers(10);
  alone.run(23h, no_responses);
  CHECK(alone.node.stats().deaths == 0);
  alone.run(3h, no_responses);
  CHECK(alone.node.stats().deaths == 9);
}

TEST_CASE("a single crashed member is declared dead and does not cause isolation") {
  swim_fixture env;
  env.add_peers(20);
  const auto responds = [](std::uint64_t peer) { return peer != 7; };
  for (int second = 0; second < 80; ++second) {
    env.run(1s, responds);
    if (env.state_of(7) == state::suspect) env.gossip(3, {make_report(7, state::suspect, 3)});
  }
  CHECK(env.state_of(7) == state::dead);
  CHECK(env.node.stats().deaths == 1);
  CHECK(env.node.stats().isolations == 0);
}

TEST_CASE("a death needs a second reporter or twice the maximum suspicion timeout") {
  swim_fixture env;
  env.add_peers(20);
  const auto responds = [](std::uint64_t peer) { return peer != 7; };
  const auto max_timeout = suspicion_bounds_for(env.settings, 20).max_timeout;
  while (env.state_of(7) != state::suspect) env.run(100ms, responds);
  env.run(max_timeout + 5s, responds);
  CHECK(env.state_of(7) == state::suspect);
  CHECK(env.node.stats().deferred_deaths > 0);
  env.take_actions();
  env.run(5s, responds);
  int notice_count = 0;
  for (const auto& ping : sent_packets(env.out, packet_kind::ping))
    notice_count += ping.target == identity_of(7) && find_update(ping, 7)->state == state::suspect ? 1 : 0;
  CHECK(notice_count >= 4);  // node 7 is notified repeatedly, in case it missed the suspicion
  CHECK(env.take_actions().syncs.size() >= 4);  // the node starts state exchanges to learn about node 7
  // A second report allows the node to declare the death, even if that reporter is unhealthy.
  env.gossip(3, {make_report_with_health(7, state::suspect, 3, 8)});
  env.run(2s, responds);
  CHECK(env.state_of(7) == state::dead);

  swim_fixture sole_reporter;
  sole_reporter.add_peers(20);
  while (sole_reporter.state_of(7) != state::suspect) sole_reporter.run(100ms, responds);
  sole_reporter.run(2 * max_timeout - 2s, responds);
  CHECK(sole_reporter.state_of(7) == state::suspect);
  sole_reporter.run(5s, responds);
  CHECK(sole_reporter.state_of(7) == state::dead);

  swim_fixture alone;
  alone.add_peers(20);
  alone.run(10s);
  while (alone.state_of(7) != state::suspect) alone.run(100ms, responds);
  // No peer responds now, so the node cannot determine whether node 7 or its own network has failed.
  alone.run(10min, no_responses);
  CHECK(alone.state_of(7) == state::suspect);

  swim_fixture after_report;
  after_report.add_peers(20);
  after_report.gossip(3, {make_report(7, state::suspect, 3)});
  // The local node's own failed probe of node 7 counts as the second report.
  after_report.run(10min, responds);
  CHECK(after_report.state_of(7) == state::dead);

  swim_fixture after_sync;
  after_sync.add_peers(20);
  after_sync.gossip(3, {make_report(7, state::suspect, 3)});
  after_sync.run(5s);
  // Node 4 reports in a full state exchange (sync) that node 7 is dead.
  after_sync.sync_from(4, {make_update(4), make_report(7, state::dead, 3)});
  // A death that is reported only in a full state exchange (sync) does not take effect immediately.
  CHECK(after_sync.state_of(7) == state::suspect);
  after_sync.run(1min);
  CHECK(after_sync.state_of(7) == state::dead);

  swim_fixture small_cluster;
  small_cluster.add_peers(4);
  small_cluster.run(1min, [](std::uint64_t peer) { return peer != 3; });
  CHECK(small_cluster.state_of(3) == state::dead);
}

TEST_CASE("the second report is rebroadcast even from an unhealthy reporter but the third is not") {
  swim_fixture env;
  env.add_peers(20);
  env.gossip(3, {make_report_with_health(7, state::suspect, 3, 8)});
  env.run(5s);
  env.take_actions();
  env.gossip(4, {make_report_with_health(7, state::suspect, 4, 8)});
  env.run(5s);
  const auto was_rebroadcast = [&](std::uint64_t reporter) {
    const auto packets = sent_packets(env.out, packet_kind::gossip);
    return std::any_of(packets.begin(), packets.end(), [&](const packet& outgoing) {
      const auto* report = find_update(outgoing, 7);
      return report != nullptr && report->reporter == node_id{reporter};
    });
  };
  CHECK(was_rebroadcast(4));
  env.gossip(5, {make_report_with_health(7, state::suspect, 5, 8)});
  env.run(5s);
  CHECK_FALSE(was_rebroadcast(5));
}

TEST_CASE("an unhealthy reporter can neither shorten a suspicion nor declare a death") {
  swim_fixture env;
  env.add_peers(9);
  env.gossip(3, {make_report_with_health(2, state::suspect, 3, 5)});
  for (const std::uint64_t reporter : {4, 5, 6, 7})
    env.gossip(reporter, {make_report_with_health(2, state::suspect, reporter, 5)});
  CHECK(env.node.stats().suspicions_untrusted == 4);
  env.run(8s);
  CHECK(env.state_of(2) == state::suspect);
  env.gossip(4, {make_report_with_health(2, state::dead, 4, 5)});
  CHECK(env.state_of(2) == state::suspect);
  env.report_dead({8}, 4);
  CHECK(env.state_of(8) == state::dead);
  env.run(20s);
  CHECK(env.state_of(2) == state::dead);  // the maximum suspicion timeout has expired
}

TEST_CASE("a suspicion carries the local health score of its reporter") {
  swim_fixture env;
  env.add_peers(9);
  const auto unresponsive = env.next_probe().target.node.value;
  env.run(20s, [&](std::uint64_t peer) { return peer != unresponsive; });
  bool was_broadcast = false;
  for (const auto& gossip : sent_packets(env.out, packet_kind::gossip))
    if (const auto* report = find_update(gossip, unresponsive)) {
      was_broadcast = true;
      CHECK(report->reporter == node_id{1});
      // The reporter's local health score (0 is healthy) rose by one for each of the three peers that it
      // asked to probe indirectly and that sent no negative acknowledgement (nack).
      CHECK(report->reporter_health == 3);
    }
  CHECK(was_broadcast);
}

TEST_CASE("deaths that are due at nearly the same time are declared together") {
  swim_fixture env;
  env.add_peers(30);
  const auto report_suspect = [&](std::uint64_t peer) {
    for (const std::uint64_t reporter : {2, 3, 4, 5})
      env.gossip(reporter, {make_report(peer, state::suspect, reporter)});
  };
  const auto responds = [](std::uint64_t peer) { return peer < 20 || peer > 23; };
  report_suspect(20);
  env.run(500ms, responds);
  report_suspect(21);
  env.run(400ms, responds);
  report_suspect(22);
  env.run(3s, responds);
  report_suspect(23);
  env.take_actions();
  const auto death_count = [&] {
    int count = 0;
    for (const auto kind : kinds_of(env.out)) count += kind == event_kind::died;
    return count;
  };
  while (death_count() == 0) env.run(10ms, responds);
  CHECK(death_count() == 3);
  env.run(2500ms, responds);
  CHECK(death_count() == 3);
  env.run(1s, responds);
  CHECK(death_count() == 4);
}
