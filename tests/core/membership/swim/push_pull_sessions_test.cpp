// Tests for the sessions in which two nodes exchange their member lists (push-pull syncs). They cover which
// incoming sessions a node accepts, and complete exchanges between two nodes.
#include "membership/swim/push_pull_sessions.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

sync_session served_session(const component_fixture& env) {
  return {sync_session::side::responder, env.table, {}, env.settings.max_members};
}
sync_session started_session(const component_fixture& env, endpoint peer) {
  return {sync_session::side::initiator, env.table, peer, env.settings.max_members};
}

}  // namespace

TEST_CASE("incoming syncs are limited to max_concurrent_syncs except in a two-node cluster") {
  component_fixture env;
  env.settings.max_concurrent_syncs = 1;
  env.add_peers(9);
  push_pull_sessions sessions(env.settings, env.now);
  auto first = served_session(env);
  auto second = served_session(env);
  CHECK(sessions.admit(first, env.context()));
  CHECK_FALSE(sessions.admit(second, env.context()));
  CHECK(sessions.end(first));
  CHECK(sessions.end(first));  // Ending a session twice must admit only one new session.
  auto third = served_session(env);
  auto fourth = served_session(env);
  CHECK(sessions.admit(third, env.context()));
  CHECK_FALSE(sessions.admit(fourth, env.context()));

  component_fixture two_nodes;
  two_nodes.settings.max_concurrent_syncs = 1;
  two_nodes.add_member(2);
  push_pull_sessions two_node_sessions(two_nodes.settings, two_nodes.now);
  for (int i = 0; i < 5; ++i) {
    auto session = served_session(two_nodes);
    CHECK(two_node_sessions.admit(session, two_nodes.context()));
  }
}

TEST_CASE("a node that has left refers syncs to other members and rejects TCP pings") {
  swim_fixture env;
  env.add_peers(9);
  env.node.leave(env.now, env.out);
  auto session = env.node.serve_sync();
  const sync_message opening{.kind = sync_kind::open, .from = identity_of(2), .log2_buckets = 4};
  const auto busy = env.node.receive_sync(session, opening, env.now, env.out).value().value();
  CHECK(busy.kind == sync_kind::busy);
  CHECK(busy.alternatives.size() == 3);
  CHECK(session.was_rejected());
  CHECK(env.node.stats().rejected_syncs == 1);
  session = env.node.serve_sync();
  const sync_message ping{.kind = sync_kind::ping, .from = identity_of(2), .target = identity_of(1)};
  CHECK_FALSE(env.node.receive_sync(session, ping, env.now, env.out));
}

TEST_CASE("a restarted node lists no peer from gossip before a sync has delivered the replicated value") {
  swim_fixture env;
  env.ping(2, {make_service_update(3, 1, "shop.Cart")});
  CHECK(sent_packets(env.out, packet_kind::ack).size() == 1);
  CHECK_FALSE(env.has_member(3));
  env.sync_from(2, {make_update(2)});
  env.ping(2, {make_service_update(3, 1, "shop.Cart")});
  CHECK(env.has_member(3));
}

TEST_CASE("an outgoing sync counts as successful only if it finished and was not rejected") {
  component_fixture env;
  push_pull_sessions sessions(env.settings, env.now);
  auto interrupted = started_session(env, address_of(2));
  CHECK_FALSE(sessions.end(interrupted));
  auto rejected = started_session(env, address_of(2));
  rejected.reject();
  CHECK_FALSE(sessions.end(rejected));
  auto finished = started_session(env, address_of(2));
  finished.finish();
  CHECK(sessions.end(finished));
  auto incoming = served_session(env);
  CHECK(sessions.end(incoming));
}

TEST_CASE("sync updates carry the peer's address and are rebroadcast unless this node was alone") {
  component_fixture env;
  sync_message message;
  message.from = identity_of(2);
  const auto first_session = started_session(env, address_of(50));
  env.add_peers(9);
  const auto later_session = served_session(env);
  CHECK(push_pull_sessions::source_of(first_session, message, env.context()).propagation ==
        propagation_mode::local_only);
  CHECK(push_pull_sessions::source_of(first_session, message, env.context()).sender_address ==
        address_of(50));
  const auto source = push_pull_sessions::source_of(later_session, message, env.context());
  CHECK(source.transport == channel::stream);
  CHECK(source.propagation == propagation_mode::rebroadcast);
  CHECK(source.sender == identity_of(2));
  CHECK(source.sender_address == address_of(2));  // taken from the member table
}

TEST_CASE("a member that is dead here but alive on the peer in the same epoch gets a death notice") {
  component_fixture env;
  env.add_peers(4);
  env.table.set_state(env.record_of(2), state::dead, {{3}}, env.random, env.now);
  env.table.forgotten().add({7}, {{10}, 4, state::dead});
  const auto notice =
      push_pull_sessions::death_notice_for(make_service_update(2, 1, "shop.Cart"), env.context());
  REQUIRE(notice);
  CHECK(notice->state == state::dead);
  CHECK(notice->reporter == node_id{1});
  CHECK_FALSE(notice->registration);
  CHECK(push_pull_sessions::death_notice_for(make_update(7), env.context())->incarnation == 4);
  CHECK_FALSE(push_pull_sessions::death_notice_for(make_update(3), env.context()));
  // Node 2 has restarted with a later start timestamp (epoch 11), so it needs no notice that its previous
  // run (epoch 10) was declared dead.
  CHECK_FALSE(push_pull_sessions::death_notice_for(make_update(2, state::alive, 0, 11), env.context()));
  CHECK_FALSE(push_pull_sessions::death_notice_for(make_update(2, state::left), env.context()));
  CHECK_FALSE(push_pull_sessions::death_notice_for(make_update(1), env.context()));
}

// --- Tests with the complete state machine ----------------------------------------------------------

namespace {

update make_update_with_two_services(std::uint64_t node, std::uint64_t version) {
  auto member_update = make_update(node);
  member_update.registration_version = version;
  member_update.registration = std::make_shared<const registration>(
      registration{version, "zone-a", {{"shop.Cart", 1, 100}, {"shop.Payment", 2, 100}}});
  return member_update;
}

/// A SWIM state machine together with the actions that it has requested.
struct test_node {
  explicit test_node(std::uint64_t node, options config = {})
      : core(config, identity_of(node), "node-" + std::to_string(node), address_of(node), node,
             time_point{}) {}

  swim core;
  actions out;

  /// Delivers `updates` to this node through a state exchange (sync) with a made-up node, and discards the
  /// resulting actions.
  void merge_updates(std::vector<update> updates, time_point now = time_point{}) {
    sync_message opening, message;
    auto session = core.begin_sync(address_of(9999), opening);
    message.from = identity_of(9999);
    message.updates = std::move(updates);
    REQUIRE(core.receive_sync(session, message, now, out));
    session.finish();
    core.end_sync(session);
    out.clear();
  }
  void add_members(std::uint64_t first, std::uint64_t last) {
    std::vector<update> updates;
    for (auto node = first; node <= last; ++node) updates.push_back(make_update_with_two_services(node, 1));
    merge_updates(std::move(updates));
  }
  bool has_member(std::uint64_t node) const { return core.members().contains({node}); }
  state state_of(std::uint64_t node) const { return core.members().find({node})->state; }
};

/// Runs a complete member list exchange (sync) between two nodes, ends it on both sides, and returns its
/// messages in order. Any error fails the test.
std::vector<sync_message> sync_nodes(test_node& initiator, test_node& responder,
                                     time_point now = time_point{}) {
  sync_message opening;
  auto initiator_session = initiator.core.begin_sync(responder.core.self().attributes->address, opening);
  auto responder_session = responder.core.serve_sync();
  std::vector<sync_message> messages{opening};
  for (bool to_responder = true;; to_responder = !to_responder) {
    auto& receiver = to_responder ? responder : initiator;
    const auto reply = receiver.core.receive_sync(to_responder ? responder_session : initiator_session,
                                                  messages.back(), now, receiver.out);
    REQUIRE(reply);
    if (!*reply) break;
    messages.push_back(**reply);
    REQUIRE(messages.size() < 1000);
  }
  CHECK(initiator_session.is_done());
  CHECK(responder_session.is_done());
  initiator.core.end_sync(initiator_session);
  responder.core.end_sync(responder_session);
  return messages;
}

std::vector<packet> pings_in(const actions& out) {
  std::vector<packet> pings;
  for (const auto& outgoing : out.packets)
    if (outgoing.payload.kind == packet_kind::ping) pings.push_back(outgoing.payload);
  return pings;
}

}  // namespace

TEST_CASE("a joining node does not rebroadcast the member list that it receives") {
  swim_fixture env;
  std::vector<update> updates;
  for (std::uint64_t peer = 2; peer < 100; ++peer) updates.push_back(make_update(peer));
  env.sync_from(2, updates);
  env.run(5s);
  for (const auto& gossip : sent_packets(env.out, packet_kind::gossip)) {
    CHECK(gossip.updates.size() == 1);
    CHECK(find_update(gossip, 1));
  }
  CHECK(env.node.members().size() == 99);
}

TEST_CASE("a sync notifies a member that is dead here but alive on the other side of a partition") {
  swim_fixture env;
  env.add_peers(6);
  env.report_dead({2}, 3);
  env.take_actions();
  env.sync_from(5, {make_update(5), make_update(2)});
  CHECK(env.state_of(2) == state::dead);
  const auto pings = sent_packets(env.out, packet_kind::ping);
  REQUIRE(pings.size() == 1);
  CHECK(pings[0].target == identity_of(2));
}

TEST_CASE("a sync notifies a member that has a tombstone here but is alive on the peer") {
  swim_fixture env;
  env.add_peers(3);
  env.sync_from(2, {make_report(7, state::dead, 3, 4)});
  env.take_actions();
  env.sync_from(3, {make_update(7, state::alive, 4)});
  CHECK_FALSE(env.has_member(7));
  const auto pings = sent_packets(env.out, packet_kind::ping);
  REQUIRE(pings.size() == 1);
  CHECK(pings[0].target == identity_of(7));
  CHECK(pings[0].updates[0].state == state::dead);
  CHECK(pings[0].updates[0].incarnation == 4);
  env.gossip(7, {make_update(7, state::alive, 5)});
  CHECK(env.has_member(7));
}

TEST_CASE("a joining node has the full member list after one round trip and is known to the seed") {
  test_node seed(1), joiner(5000);
  seed.add_members(2, 850);
  joiner.core.join({address_of(1)}, time_point{}, joiner.out);
  CHECK(joiner.out.syncs == std::vector{address_of(1)});
  CHECK_FALSE(joiner.core.has_joined());
  const auto messages = sync_nodes(joiner, seed);
  CHECK(messages.size() == 3);
  CHECK(messages[1].updates.size() == 850);
  CHECK(joiner.core.has_joined());
  CHECK(joiner.core.members().size() == 851);
  CHECK(joiner.core.find({77})->registration.services.size() == 2);
  CHECK(seed.has_member(5000));
  CHECK(sync_nodes(joiner, seed).size() == 2);
}

TEST_CASE("a busy seed names alternatives and the joining node follows up to three referrals") {
  options config;
  config.max_concurrent_syncs = 1;
  test_node seed(1, config), earlier_joiner(5000), joiner(5001);
  seed.add_members(2, 50);
  const time_point now{};
  sync_message opening;
  auto open_session = seed.core.serve_sync();
  (void)earlier_joiner.core.begin_sync(address_of(1), opening);
  REQUIRE(seed.core.receive_sync(open_session, opening, now, seed.out));
  joiner.core.join({address_of(1)}, now, joiner.out);
  joiner.out.clear();
  for (int attempt = 0; attempt < 5; ++attempt) {
    const auto messages = sync_nodes(joiner, seed);
    REQUIRE(messages.size() == 2);
    CHECK(messages[1].kind == sync_kind::busy);
    CHECK(messages[1].alternatives.size() == 3);
  }
  CHECK(joiner.out.syncs.size() == 3);
  for (const auto& address : joiner.out.syncs) CHECK(address != address_of(1));
  CHECK_FALSE(joiner.core.has_joined());
  CHECK(seed.core.stats().rejected_syncs == 5);
  seed.core.end_sync(open_session);
  CHECK(sync_nodes(joiner, seed)[1].kind == sync_kind::turn);
}

TEST_CASE("a seed rejects syncs while it is over its limit on bytes per second") {
  options config;
  config.sync_bytes_per_second = std::size_t{64} << 10;
  test_node seed(1, config), synced_peer(2);
  seed.add_members(2, 930);
  synced_peer.add_members(1, 930);
  int served_count = 0;
  std::size_t bytes = 0;
  for (std::uint64_t i = 0; i < 300; ++i) {
    test_node joiner(5000 + i);
    const auto messages = sync_nodes(joiner, seed, time_point{} + std::chrono::milliseconds(100 * i));
    served_count += messages[1].kind == sync_kind::turn ? 1 : 0;
    for (const auto& message : messages) bytes += size_bound(message);
  }
  CHECK(served_count >= 8);
  CHECK(bytes < 40 * config.sync_bytes_per_second);
  CHECK(seed.core.stats().rejected_syncs == 300 - static_cast<std::uint64_t>(served_count));
}

TEST_CASE("a sync across a healed partition sends a limited number of death notices") {
  // No peer responds in this test, and a single node reports 200 suspects. Disable the two safeguards that
  // would then keep the suspects from being declared dead: a node's check for its own network being down, and
  // the rate limit on suspicions.
  options config;
  config.isolation_percent = 0;
  config.max_suspicions_per_reporter = 1000;
  test_node left(1, config), right(2, config);
  std::vector<update> left_updates, right_updates;
  for (std::uint64_t node = 10; node < 410; ++node) {
    const bool is_on_left = node < 210;
    auto dead = make_update(node, state::dead);
    dead.reporter = {is_on_left ? 2u : 1u};
    left_updates.push_back(make_update(node));
    right_updates.push_back(make_update(node));
    // Each side starts out suspecting the other side's members, and declares them dead once the suspicions
    // expire.
    auto suspect_report = dead;
    suspect_report.state = state::suspect;
    (is_on_left ? right_updates : left_updates).push_back(suspect_report);
  }
  left.merge_updates(left_updates);
  right.merge_updates(right_updates);
  const auto later = time_point{} + 1min;
  for (auto* side : {&left, &right})
    for (time_point now = side->core.next_deadline(); now <= later; now = side->core.next_deadline()) {
      side->core.tick(now, side->out);
      side->out.clear();
    }
  REQUIRE(left.state_of(300) == state::dead);
  REQUIRE(right.state_of(100) == state::dead);
  sync_nodes(left, right, later);
  for (const auto* side : {&left, &right}) {
    std::size_t notice_count = 0;
    for (const auto& ping : pings_in(side->out))
      notice_count += !ping.updates.empty() && ping.updates.front().subject == ping.target &&
                      ping.updates.front().state == state::dead;
    CHECK(notice_count >= 32);
    CHECK(notice_count <= 64);
  }
}

TEST_CASE("a sync informs a stale peer that a reaped member has left without reviving that member") {
  options config;
  config.reconnect_timeout = 1s;
  test_node up_to_date(1, config), stale(2);
  for (auto* node : {&up_to_date, &stale}) node->add_members(10, 60);
  up_to_date.merge_updates({make_update(10, state::left)});
  for (auto now = up_to_date.core.next_deadline(); up_to_date.has_member(10);
       now = up_to_date.core.next_deadline()) {
    up_to_date.core.tick(now, up_to_date.out);
    up_to_date.out.clear();
  }
  REQUIRE(stale.state_of(10) == state::alive);
  SUBCASE("the stale node initiates the sync") { sync_nodes(stale, up_to_date); }
  SUBCASE("the up-to-date node initiates the sync") { sync_nodes(up_to_date, stale); }
  CHECK(stale.state_of(10) == state::left);
  CHECK_FALSE(up_to_date.has_member(10));
}

TEST_CASE("only the addressed process responds to a TCP ping") {
  test_node sender(1), receiver(2);
  const time_point now{};
  auto session = receiver.core.serve_sync();
  const auto reply =
      receiver.core.receive_sync(session, sender.core.make_tcp_ping(identity_of(2)), now, receiver.out);
  REQUIRE(reply);
  REQUIRE(*reply);
  CHECK((*reply)->kind == sync_kind::pong);
  CHECK((*reply)->from == identity_of(2));
  CHECK(session.is_done());
  for (const auto wrong_target : {identity_of(2, 9), identity_of(3)}) {
    auto wrong_session = receiver.core.serve_sync();
    CHECK_FALSE(receiver.core.receive_sync(wrong_session, sender.core.make_tcp_ping(wrong_target), now,
                                           receiver.out));
  }
}

TEST_CASE("a sync with itself counts as a join and a node that has left refers peers to others") {
  test_node node(1), departed(2);
  sync_nodes(node, node);
  CHECK(node.core.has_joined());
  CHECK(node.core.members().size() == 1);
  departed.add_members(10, 20);
  departed.core.leave(time_point{}, departed.out);
  const auto messages = sync_nodes(node, departed);
  CHECK(messages.back().kind == sync_kind::busy);
  CHECK(messages.back().alternatives.size() == 3);
}

TEST_CASE("an interrupted sync releases its slot and a malformed sync is counted") {
  options config;
  config.max_concurrent_syncs = 1;
  test_node seed(1, config), initiator(2);
  seed.add_members(3, 60);
  const time_point now{};
  for (int i = 0; i < 5; ++i) {
    sync_message opening;
    auto initiator_session = initiator.core.begin_sync(address_of(1), opening);
    auto seed_session = seed.core.serve_sync();
    const auto reply = seed.core.receive_sync(seed_session, opening, now, seed.out);
    REQUIRE(reply);
    CHECK((*reply)->kind == sync_kind::turn);
    initiator.core.end_sync(initiator_session);
    seed.core.end_sync(seed_session);
  }
  sync_message malformed;
  malformed.from = identity_of(7);
  auto seed_session = seed.core.serve_sync();
  CHECK_FALSE(seed.core.receive_sync(seed_session, malformed, now, seed.out));
  seed.core.end_sync(seed_session);
  CHECK(seed.core.stats().malformed_syncs == 1);
}
