// Tests for the helpers in `swim_context` that build packets, queue broadcasts and emit events.
#include "membership/swim/swim_context.hpp"

#include <vector>

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("every packet identifies its sender and only pings and acks carry the digest") {
  component_fixture env;
  const auto context = env.context();
  for (const auto kind : {packet_kind::ping, packet_kind::ack, packet_kind::nack, packet_kind::gossip}) {
    const auto outgoing = context.make_packet(kind);
    CHECK(outgoing.from == identity_of(1));
    CHECK(outgoing.from_address == address_of(1));
    CHECK((outgoing.digest != 0) == (kind == packet_kind::ping || kind == packet_kind::ack));
  }
  CHECK(context.make_ping(identity_of(2)).sequence == 1000);
  CHECK(context.make_ping(identity_of(2)).sequence == 1001);
}

TEST_CASE("a packet to a suspect or dead or outdated member starts with that member's state") {
  component_fixture env;
  env.add_peers(5);
  const auto context = env.context();
  env.table.set_state(env.record_of(2), state::suspect, {{3}}, env.random, env.now);
  env.table.set_state(env.record_of(3), state::dead, {{4}}, env.random, env.now);
  CHECK(context.must_notify(identity_of(2)));
  CHECK(context.must_notify(identity_of(3)));
  CHECK(context.must_notify(identity_of(4, 9)));
  CHECK_FALSE(context.must_notify(identity_of(4)));
  CHECK_FALSE(context.must_notify(identity_of(4, 11)));  // a later restart of node 4 than the known one
  CHECK_FALSE(context.must_notify(identity_of(77)));
  CHECK_FALSE(context.must_notify(identity_of(1, 9)));
  context.broadcast(env.record_of(5), broadcast_priority::join, update_content::version_only);
  auto gossip = context.make_packet(packet_kind::gossip);
  context.add_updates(gossip, identity_of(2), env.settings.max_packet_bytes);
  REQUIRE(gossip.updates.size() == 2);
  CHECK(gossip.receiver == identity_of(2));
  CHECK(gossip.updates[0].state == state::suspect);
  CHECK(gossip.updates[1].subject == identity_of(5));
}

TEST_CASE("a notification carries queued broadcasts only if piggybacking is requested") {
  component_fixture env;
  env.add_peers(3);
  const auto context = env.context();
  context.broadcast(env.record_of(3), broadcast_priority::join, update_content::version_only);
  auto notice = make_update(2, state::dead);
  context.notify_subject(notice, piggyback::none);
  context.notify_subject(notice, piggyback::broadcasts);
  const auto pings = sent_packets(env.out, packet_kind::ping);
  REQUIRE(pings.size() == 2);
  for (const auto& ping : pings) {
    CHECK(ping.target == identity_of(2));
    CHECK(ping.updates[0].state == state::dead);
  }
  CHECK(pings[0].updates.size() == 1);
  CHECK(pings[1].updates.size() == 2);
  CHECK(env.out.packets[0].destination == address_of(2));
  CHECK(env.stats.pings == 2);
}

TEST_CASE("pick_live returns live members other than this node and the excluded one") {
  component_fixture env;
  env.add_peers(5);
  env.table.set_state(env.record_of(2), state::dead, {}, env.random, env.now);
  for (int i = 0; i < 20; ++i) {
    const auto picked = env.context().pick_live(9, {3});
    CHECK(picked.size() == 2);
    for (const auto node : picked) CHECK((node == node_id{4} || node == node_id{5}));
  }
}

TEST_CASE("change events bypass batching and forgetting a member removes its broadcasts") {
  component_fixture env;
  env.add_peers(3);
  const auto context = env.context();
  context.emit_event(event_kind::suspected, env.record_of(2));
  CHECK(env.events.next_deadline() == env.now);  // the first event is not delayed
  std::vector<event> events;
  env.events.release_all(env.now, events);
  context.emit_event(event_kind::suspected, env.record_of(2));
  CHECK(env.events.next_deadline() > env.now);
  context.emit_event(event_kind::changed, env.record_of(3));
  CHECK(env.events.next_deadline() < env.now);
  env.table.set_state(env.record_of(2), state::dead, {}, env.random, env.now);
  context.broadcast(env.record_of(2), broadcast_priority::failure, update_content::version_only);
  context.forget({2});
  CHECK_FALSE(env.gossip.broadcasts().contains({2}));
  CHECK(env.table.find({2}) == nullptr);
  CHECK(env.take_events().back() == event_kind::forgotten);
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("a ping to a suspect carries the suspicion as its first update") {
  swim_fixture env;
  env.add_peers(2);
  env.gossip(3, {make_report(2, state::suspect, 3), make_update(4)});
  packet probe;
  do probe = env.next_probe();
  while (probe.target.node.value != 2);
  REQUIRE_FALSE(probe.updates.empty());
  CHECK(probe.updates[0].subject == identity_of(2));
  CHECK(probe.updates[0].state == state::suspect);
}

TEST_CASE("a dead member that sends a ping is notified of its death in the ack") {
  swim_fixture env;
  env.add_peers(6);
  env.report_dead({2}, 3);
  env.take_actions();
  env.ping(2);
  const auto acks = sent_packets(env.take_actions(), packet_kind::ack);
  REQUIRE(acks.size() == 1);
  CHECK(acks[0].updates[0].state == state::dead);
  env.gossip(2, {make_update(2, state::alive, 1)});
  CHECK(kinds_of(env.out) == event_kinds{event_kind::refuted});
  // Node 2 may have missed updates while it was unreachable, so this node starts a full state exchange (sync)
  // with it.
  CHECK(has_sync_request(env.out, 2));
}
