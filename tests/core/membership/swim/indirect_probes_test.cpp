// Tests for indirect probes, in which one member (the helper) pings a target on behalf of another member.
#include "membership/swim/indirect_probes.hpp"

#include <cstddef>

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

packet make_ping_request(std::uint64_t target, std::uint64_t sequence = 500) {
  auto request = component_fixture::make_packet(2, packet_kind::ping_request);
  request.sequence = sequence;
  request.target = identity_of(target);
  request.target_address = address_of(target);
  return request;
}

}  // namespace

TEST_CASE("a helper forwards only the target's ack to the requester and only once") {
  component_fixture env;
  env.add_member(2);
  indirect_probes helper;
  helper.accept(make_ping_request(9), address_of(2), env.context());
  const auto pings = sent_packets(env.take_actions(), packet_kind::ping);
  REQUIRE(pings.size() == 1);
  auto unrelated_ack = component_fixture::make_ack(pings[0]);
  unrelated_ack.from = identity_of(8);
  CHECK_FALSE(helper.forward_ack(unrelated_ack, env.context()));
  CHECK(helper.forward_ack(component_fixture::make_ack(pings[0]), env.context()));
  REQUIRE(env.out.packets.size() == 1);
  CHECK(env.out.packets[0].destination == address_of(2));
  CHECK(env.out.packets[0].payload.kind == packet_kind::ack);
  CHECK(env.out.packets[0].payload.sequence == 500);
  CHECK_FALSE(helper.forward_ack(component_fixture::make_ack(pings[0]), env.context()));
  CHECK(helper.size() == 0);
}

TEST_CASE("a helper sends one nack and keeps the probe open until the protocol period ends") {
  component_fixture env;
  indirect_probes helper;
  helper.accept(make_ping_request(9), address_of(2), env.context());
  env.take_actions();
  env.now = helper.next_deadline();
  helper.tick(env.context());
  CHECK(sent_packets(env.take_actions(), packet_kind::nack).size() == 1);
  helper.tick(env.context());
  CHECK(env.out.packets.empty());
  CHECK(helper.size() == 1);
  env.now = helper.next_deadline();
  helper.tick(env.context());
  CHECK(helper.size() == 0);
  CHECK(env.out.packets.empty());
  CHECK(helper.next_deadline() == never);
}

TEST_CASE("invalid ping requests and requests over the in-flight limit are counted and dropped") {
  component_fixture env;
  indirect_probes helper;
  helper.accept(make_ping_request(1), address_of(2), env.context());  // the target is this node
  auto without_address = make_ping_request(9);
  without_address.target_address = {};
  helper.accept(without_address, address_of(2), env.context());
  CHECK(env.stats.ignored_packets == 2);
  for (std::size_t i = 0; i < indirect_probes::max_in_flight + 5; ++i)
    helper.accept(make_ping_request(9, i), address_of(2), env.context());
  CHECK(helper.size() == indirect_probes::max_in_flight);
  CHECK(env.stats.dropped_indirect_pings == 5);
  CHECK(env.out.packets.size() == indirect_probes::max_in_flight);
  helper.clear();
  CHECK(helper.size() == 0);
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("a helper pings the target and sends a nack in time and still forwards a late ack") {
  swim_fixture env;
  env.add_peers(3);
  auto request = env.make_packet(2, packet_kind::ping_request);
  request.sequence = 500;
  // Node 9 is not in this node's member list, but this node must still ping it on node 2's behalf.
  request.target = identity_of(9);
  request.target_address = address_of(9);
  env.receive(request);
  const auto pings = sent_packets(env.take_actions(), packet_kind::ping);
  REQUIRE(pings.size() == 1);
  CHECK(pings[0].target == identity_of(9));
  env.run(410ms);
  auto nacks = sent_packets(env.take_actions(), packet_kind::nack);
  REQUIRE(nacks.size() == 1);
  CHECK(nacks[0].sequence == 500);
  CHECK(nacks[0].target == identity_of(9));
  env.ack(pings[0]);
  auto acks = sent_packets(env.take_actions(), packet_kind::ack);
  REQUIRE(acks.size() == 1);
  CHECK(acks[0].sequence == 500);
  CHECK(acks[0].target == identity_of(9));
  env.ack(pings[0]);  // a duplicate ack is not forwarded
  CHECK(env.out.packets.empty());
  request.target_address = {};
  env.receive(request);
  CHECK(env.out.packets.empty());
}
