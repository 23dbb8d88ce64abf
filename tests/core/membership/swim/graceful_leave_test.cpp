// Tests for the graceful leave: which peers are notified, when the announcement is retried, and when the
// leave is done.
#include "membership/swim/graceful_leave.hpp"

#include <set>
#include <vector>

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

struct leave_fixture : component_fixture {
  leave_fixture() {
    add_peers(9);
    table.set_state(table.self(), state::left, {}, random, now);
  }
  graceful_leave leave;
};

}  // namespace

TEST_CASE("a leave is announced to leave_fanout peers and retried only for the missing acks") {
  leave_fixture env;
  env.leave.begin(env.context());
  const auto first_pings = sent_packets(env.take_actions(), packet_kind::ping);
  REQUIRE(first_pings.size() == 4);
  for (const auto& ping : first_pings) CHECK(find_update(ping, 1)->state == state::left);
  env.leave.receive_ack(component_fixture::make_ack(first_pings[0]), env.context());
  env.leave.receive_ack(component_fixture::make_ack(first_pings[0]), env.context());
  auto unrelated_ack = component_fixture::make_ack(first_pings[1]);
  unrelated_ack.from = identity_of(77);
  env.leave.receive_ack(unrelated_ack, env.context());
  CHECK_FALSE(env.leave.is_done());
  env.now = env.leave.next_deadline();
  env.leave.tick(env.context());
  const auto retries = sent_packets(env.take_actions(), packet_kind::ping);
  REQUIRE(retries.size() == 3);
  for (const auto& ping : retries) {
    CHECK(ping.target != first_pings[0].target);
    env.leave.receive_ack(component_fixture::make_ack(ping), env.context());
  }
  CHECK(env.leave.is_done());
}

TEST_CASE("a leave is done after its timeout or immediately if there are no peers") {
  leave_fixture env;
  CHECK(env.leave.is_done());  // `is_done` is also true before `begin` is called
  env.leave.begin(env.context());
  const auto deadline = env.now + graceful_leave::leave_timeout;
  while (!env.leave.is_done()) {
    env.now = env.leave.next_deadline();
    CHECK(env.now <= deadline);
    env.leave.tick(env.context());
  }
  component_fixture alone;
  alone.table.set_state(alone.table.self(), state::left, {}, alone.random, alone.now);
  graceful_leave leave;
  leave.begin(alone.context());
  CHECK(leave.is_done());
  CHECK(alone.out.packets.empty());
}

TEST_CASE("a leaving node acknowledges other leaving nodes and does not wait for them") {
  leave_fixture env;
  env.leave.begin(env.context());
  (void)env.take_actions();
  packet peer_leave;
  peer_leave.kind = packet_kind::ping;
  peer_leave.from = identity_of(2);
  peer_leave.sequence = 7;
  peer_leave.updates = {make_update(2, state::left)};
  env.leave.receive_packet(peer_leave, address_of(2), env.context());
  const auto acks = sent_packets(env.take_actions(), packet_kind::ack);
  REQUIRE(acks.size() == 1);
  CHECK(acks[0].sequence == 7);
  packet gossip_packet;
  gossip_packet.kind = packet_kind::gossip;
  gossip_packet.from = identity_of(3);
  for (std::uint64_t peer = 3; peer <= 9; ++peer)
    gossip_packet.updates.push_back(make_update(peer, state::left));
  CHECK_FALSE(env.leave.is_done());
  env.leave.receive_packet(gossip_packet, address_of(3), env.context());
  CHECK(env.leave.is_done());
}

TEST_CASE("a leave is also sent to peers that just left because they may be waiting for this node") {
  leave_fixture env;
  env.table.set_state(*env.table.find(node_id{5}), state::left, {}, env.random, env.now);
  env.leave.begin(env.context());
  std::set<node_id> receivers;
  for (const auto& [to, packet] : env.take_actions().packets) {
    CHECK(find_update(packet, 1)->state == state::left);
    receivers.insert(packet.receiver.node);
  }
  CHECK(receivers.size() == 8);
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("a node that has left refutes nothing and is done once enough peers have acknowledged") {
  swim_fixture env;
  env.add_peers(9);
  env.node.leave(env.now, env.out);
  CHECK(kinds_of(env.out) == event_kinds{event_kind::left});
  const auto announcements = sent_packets(env.take_actions(), packet_kind::ping);
  REQUIRE(announcements.size() == 4);
  CHECK(find_update(announcements[0], 1)->state == state::left);
  env.ping(2, {make_report(1, state::suspect, 3)});
  env.node.set_mode(mode::ready, env.now, env.out);
  CHECK(env.out.packets.empty());
  CHECK(env.out.events.empty());
  for (int i = 0; i < 3; ++i) env.ack(announcements[static_cast<std::size_t>(i)]);
  env.ack(announcements[0]);  // a duplicate ack counts once
  CHECK_FALSE(env.node.is_leave_done());
  env.run(300ms, [](std::uint64_t) { return false; });
  const auto retries = sent_packets(env.take_actions(), packet_kind::ping);
  REQUIRE(retries.size() == 1);
  for (int i = 0; i < 3; ++i) CHECK(retries[0].target != announcements[static_cast<std::size_t>(i)].target);
  env.ack(announcements[3]);  // a late ack still counts
  CHECK(env.node.is_leave_done());
  env.run(5s);  // The node gossips its departure up to the retransmit limit and then sends nothing more.
  CHECK_FALSE(sent_packets(env.out, packet_kind::gossip).empty());
  CHECK(sent_packets(env.out, packet_kind::ping).empty());
  CHECK(env.node.next_deadline() == never);
}

TEST_CASE("an unacknowledged leave ends after a few retries and a single node leaves immediately") {
  swim_fixture env;
  env.node.leave(env.now, env.out);
  CHECK(env.node.is_leave_done());
  swim_fixture unacknowledged;
  unacknowledged.add_peers(3);
  CHECK_FALSE(unacknowledged.node.is_leave_done());
  unacknowledged.node.leave(unacknowledged.now, unacknowledged.out);
  unacknowledged.run(700ms, [](std::uint64_t) { return false; });
  CHECK_FALSE(unacknowledged.node.is_leave_done());
  unacknowledged.run(100ms, [](std::uint64_t) { return false; });
  CHECK(unacknowledged.node.is_leave_done());
}
