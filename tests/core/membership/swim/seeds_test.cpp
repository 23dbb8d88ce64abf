// Tests for joining a cluster through seed nodes, and for reconnecting after a network partition.
#include "membership/swim/seeds.hpp"

#include <vector>

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("excess seeds are dropped with a warning and a node that has peers contacts no seeds") {
  component_fixture env;
  seeds bootstrap(env.now + 1s);
  std::vector<endpoint> addresses;
  for (std::uint64_t node = 2; node < 102; ++node) addresses.push_back(address_of(node));
  bootstrap.join(addresses, env.context());
  CHECK(env.out.warnings.size() == 1);
  CHECK(env.take_actions().syncs.size() == seeds::max_seeds);
  CHECK_FALSE(bootstrap.has_joined());
  bootstrap.on_response();
  CHECK(bootstrap.has_joined());
  env.add_member(2);
  bootstrap.join({address_of(3)}, env.context());
  CHECK(env.out.syncs.empty());
}

TEST_CASE("a joining node follows at most three referrals per join attempt") {
  component_fixture env;
  seeds bootstrap(env.now + 1h);
  bootstrap.join({address_of(2)}, env.context());
  env.take_actions();
  const std::vector<endpoint> alternatives{address_of(5), address_of(6)};
  for (int i = 0; i < 5; ++i) bootstrap.follow_referral(alternatives, env.context());
  for (const auto& target : env.out.syncs) CHECK((target == alternatives[0] || target == alternatives[1]));
  CHECK(env.take_actions().syncs.size() == 3);
  env.now = bootstrap.next_deadline();
  bootstrap.tick(env.context());
  CHECK(env.take_actions().syncs == std::vector{address_of(2)});
  // A busy seed node suggests other members to join through (a referral). This node ignores a referral to its
  // own address.
  bootstrap.follow_referral({address_of(1)}, env.context());
  bootstrap.follow_referral({}, env.context());
  CHECK(env.out.syncs.empty());
  bootstrap.follow_referral(alternatives, env.context());
  CHECK(env.take_actions().syncs.size() == 1);
  bootstrap.on_response();
  bootstrap.follow_referral(alternatives, env.context());
  CHECK(env.out.syncs.empty());
}

TEST_CASE("dead members are pinged about once per period per cluster or by every node that is cut off") {
  const auto count_heal_pings = [](std::uint64_t last, bool isolated, int periods) {
    component_fixture env;
    env.add_peers(last);
    env.table.set_state(env.add_member(200), state::dead, {{1}}, env.random, env.now);
    env.add_member(201, state::left);
    seeds bootstrap(env.now);
    std::size_t ping_count = 0;
    for (int i = 0; i < periods; ++i, env.now = bootstrap.next_deadline()) {
      bootstrap.heal(isolated, env.context());
      for (const auto& ping : sent_packets(env.take_actions(), packet_kind::ping)) {
        ++ping_count;
        CHECK(ping.target == identity_of(200));
        CHECK(find_update(ping, 200)->state == state::dead);
      }
    }
    return ping_count;
  };
  CHECK(count_heal_pings(1, false, 100) > 90);  // this node has no live peers
  CHECK(count_heal_pings(50, true, 100) > 90);
  CHECK(count_heal_pings(50, false, 1000) > 5);
  CHECK(count_heal_pings(50, false, 1000) < 40);
}

TEST_CASE("a connected node syncs with a seed only if no live member has the seed's address") {
  const auto count_seed_syncs = [](std::uint64_t last, bool isolated, std::uint64_t seed) {
    component_fixture env;
    seeds bootstrap(env.now);
    bootstrap.join({address_of(seed)}, env.context());
    bootstrap.on_response();
    env.add_peers(last);
    env.take_actions();
    for (int i = 0; i < 1000; ++i, env.now = bootstrap.next_deadline())
      bootstrap.heal(isolated, env.context());
    return env.out.syncs.size();
  };
  CHECK(count_seed_syncs(5, true, 2) == 1000);
  CHECK(count_seed_syncs(5, false, 2) == 0);
  CHECK(count_seed_syncs(5, false, 99) > 5);
  CHECK(count_seed_syncs(5, false, 99) < 60);
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("a joining node retries its seeds until one responds") {
  swim_fixture env;
  CHECK(env.node.has_joined());
  env.node.join({address_of(2), address_of(3)}, env.now, env.out);
  CHECK_FALSE(env.node.has_joined());
  CHECK(env.take_actions().syncs.size() == 2);
  env.run(3s);
  CHECK(env.take_actions().syncs.size() >= 4);
  env.sync_from(2, {make_update(2)});
  CHECK(env.node.has_joined());
  CHECK(kinds_of(env.out) == event_kinds{event_kind::joined});
  REQUIRE(sent_packets(env.out, packet_kind::gossip).size() == 1);  // The node announces itself immediately.
  CHECK(find_update(sent_packets(env.out, packet_kind::gossip)[0], 1));
}

TEST_CASE("a node that is its own seed counts as joined but still contacts the other seeds") {
  swim_fixture env;
  env.node.join({address_of(1), address_of(2)}, env.now, env.out);
  CHECK(env.node.has_joined());
  CHECK(env.out.syncs == std::vector<endpoint>{address_of(2)});
  env.take_actions();
  env.run(3s);
  CHECK(has_sync_request(env.out, 2));  // The node keeps contacting the other seed node until it has a peer.
}

TEST_CASE("a node counts as its own seed even if its address is resolved after the others") {
  swim_fixture env;
  env.node.join({address_of(2)}, env.now, env.out);
  CHECK_FALSE(env.node.has_joined());
  env.node.join({address_of(1), address_of(2)}, env.now, env.out);
  CHECK(env.node.has_joined());
}

TEST_CASE("a node that members cannot dial has not joined until one reaches it, even if it is its own seed") {
  swim_fixture env;
  const auto refuse_join = [&] {
    sync_message opening;
    auto session = env.node.begin_sync(address_of(2), opening);
    REQUIRE(env.node.receive_sync(session, {.kind = sync_kind::unreachable, .from = identity_of(2)}, env.now,
                                  env.out));
    env.node.end_sync(session);
  };
  const auto respond_to = [&](const sync_message& message) {
    auto session = env.node.serve_sync();
    return env.node.receive_sync(session, message, env.now, env.out).value()->kind;
  };
  env.node.join({address_of(1), address_of(2)}, env.now, env.out);
  refuse_join();
  refuse_join();
  CHECK_FALSE(env.node.has_joined());
  REQUIRE(env.out.warnings.size() == 1);
  CHECK(env.take_actions().warnings[0].find("at 10.0.0.1:7000; set 'listen' (or 'advertise'") !=
        std::string::npos);
  CHECK(respond_to({.kind = sync_kind::open, .from = identity_of(3), .log2_buckets = 4}) == sync_kind::busy);
  env.run(10s);
  CHECK(has_sync_request(env.out, 2));

  CHECK(respond_to({.kind = sync_kind::ping, .from = identity_of(2), .target = identity_of(1)}) ==
        sync_kind::pong);
  CHECK(env.node.has_joined());
  env.add_peers(3);
  refuse_join();  // Other members have reached this node, so the fault is the reporter's.
  CHECK(env.node.has_joined());
  CHECK(env.out.warnings.empty());
}

TEST_CASE("a dead member is pinged with a death notice and returns by refuting it") {
  swim_fixture env;
  env.add_peers(2);
  env.run(10s, [](std::uint64_t) { return false; });
  REQUIRE(env.state_of(2) == state::dead);
  env.take_actions();
  env.run(5s, [](std::uint64_t) { return false; });
  const auto pings = sent_packets(env.take_actions(), packet_kind::ping);
  REQUIRE(pings.size() >= 3);
  CHECK(pings[0].target == identity_of(2));
  CHECK(pings[0].updates[0].state == state::dead);
  auto ack = env.make_packet(2, packet_kind::ack, {make_update(2, state::alive, 1)});
  env.receive(ack);
  CHECK(env.state_of(2) == state::alive);
}
