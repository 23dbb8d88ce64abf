// Tests for the gossiper: the timing of gossip rounds, and the limits on peers and bytes per round.
#include "membership/swim/gossiper.hpp"

#include <map>
#include <vector>

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("the retransmit limit grows with the cluster size and with packet loss up to a cap") {
  options settings;
  settings.retransmit_multiplier = 4;
  CHECK(retransmit_limit(settings, 2, 0) == 4);
  CHECK(retransmit_limit(settings, 99, 0) == 8);
  CHECK(retransmit_limit(settings, 99, .5) == 12);
  CHECK(retransmit_limit(settings, 99, .99) == 16);
}

TEST_CASE("an update after an idle period is sent immediately and then once per gossip interval") {
  component_fixture env;
  env.add_peers(9);
  gossiper& gossip = env.gossip;
  CHECK(gossip.next_deadline() == never);
  env.context().broadcast(env.record_of(2), broadcast_priority::join, update_content::full);
  CHECK(gossip.next_deadline() == env.now);
  gossip.tick(env.context());
  CHECK(sent_packets(env.take_actions(), packet_kind::gossip).size() == 3);
  CHECK(gossip.next_deadline() == env.now + env.settings.gossip_interval);
  gossip.tick(env.context());  // the next round is not due yet
  CHECK(env.out.packets.empty());
  int transmissions = 3;
  while (gossip.next_deadline() != never) {
    env.now = gossip.next_deadline();
    gossip.tick(env.context());
    transmissions += static_cast<int>(sent_packets(env.take_actions(), packet_kind::gossip).size());
  }
  CHECK(transmissions == retransmit_limit(env.settings, 9, env.probes.baseline_loss()));
  CHECK(gossip.broadcasts().empty());
}

TEST_CASE("updates are dropped if there are no peers or the gossiper is disabled") {
  component_fixture alone;
  alone.context().broadcast(alone.table.self(), broadcast_priority::join, update_content::full);
  alone.context().gossip_now();
  CHECK(alone.gossip.broadcasts().empty());
  CHECK(alone.gossip.next_deadline() == never);

  component_fixture env;
  env.add_peers(9);
  env.context().broadcast(env.record_of(2), broadcast_priority::join, update_content::full);
  env.gossip.disable();
  CHECK(env.gossip.broadcasts().empty());
  env.context().broadcast(env.record_of(3), broadcast_priority::join, update_content::full);
  CHECK(env.gossip.broadcasts().empty());
  CHECK(env.gossip.next_deadline() == never);
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("a node that rejoins does not gossip the deaths that it declared while cut off") {
  swim_fixture env;
  env.add_peers(3);
  env.run(30s, [](std::uint64_t) { return false; });
  REQUIRE(env.state_of(2) == state::dead);
  REQUIRE(env.state_of(3) == state::dead);
  env.take_actions();
  env.sync_from(4, {make_update(4)});
  env.run(2s, [](std::uint64_t peer) { return peer == 4; });
  const auto rounds = sent_packets(env.out, packet_kind::gossip);
  REQUIRE(!rounds.empty());
  for (const auto& gossip : rounds) CHECK_FALSE(find_update(gossip, 2));
}

TEST_CASE("gossip stays within its byte budget regardless of the number of queued updates") {
  auto config = swim_fixture::test_options();
  config.max_gossip_bytes = 1000;
  swim_fixture env(config);
  env.add_peers(40);
  std::vector<update> updates;
  for (std::uint64_t peer = 41; peer <= 200; ++peer) updates.push_back(make_update(peer));
  env.gossip(2, updates);
  env.run(5s, no_responses);
  std::size_t bytes = 0;
  for (const auto& gossip : sent_packets(env.out, packet_kind::gossip)) bytes += size_bound(gossip);
  CHECK(bytes <= 27 * 1000);
  CHECK(bytes >= 20 * 1000);
}

TEST_CASE("in a burst each update is sent to the full fanout or to one peer as the budget allows") {
  struct scenario {
    std::size_t bytes;
    int min_transmissions;
  };
  for (const scenario budget : {scenario{std::size_t{32} << 10, 3}, scenario{8192, 1}}) {
    CAPTURE(budget.bytes);
    auto config = swim_fixture::test_options();
    config.max_gossip_bytes = budget.bytes;
    swim_fixture env(config);
    env.add_peers(60);
    env.run(10s);
    env.take_actions();
    std::vector<update> updates;
    for (std::uint64_t peer = 10; peer < 50; ++peer) updates.push_back(make_update(peer, state::left));
    env.gossip(2, updates);
    env.run(100ms, no_responses);
    std::map<std::uint64_t, int> transmissions;
    std::size_t bytes = 0;
    for (const auto& gossip : sent_packets(env.out, packet_kind::gossip)) {
      bytes += size_bound(gossip);
      for (const auto& member_update : gossip.updates) ++transmissions[member_update.subject.node.value];
    }
    CHECK(transmissions.size() == 40);
    for (const auto& [subject, count] : transmissions) CHECK(count >= budget.min_transmissions);
    CHECK(bytes <= budget.bytes);
  }
}
