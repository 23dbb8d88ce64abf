// Tests for behavior of the SWIM state machine that spans several of its components.
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("a ping is acknowledged with its sequence number unless it is for another process") {
  swim_fixture env;
  env.ping(2);
  auto acks = sent_packets(env.take_actions(), packet_kind::ack);
  REQUIRE(acks.size() == 1);
  CHECK(acks[0].sequence == 77);
  CHECK(acks[0].target == identity_of(1));
  auto misdirected = env.make_packet(2, packet_kind::ping, {make_update(3)});
  misdirected.target = identity_of(5);
  env.receive(misdirected);
  env.receive(env.make_packet(1, packet_kind::gossip, {make_update(3)}));  // appears to come from this node
  misdirected.from = {};
  env.receive(misdirected);
  CHECK(env.out.packets.empty());
  CHECK_FALSE(env.has_member(3));
  CHECK(env.node.stats().ignored_packets == 3);
}

TEST_CASE("the ack to a non-member is no larger than its ping") {
  swim_fixture env;
  std::vector<update> updates;
  for (std::uint64_t peer = 10; peer < 40; ++peer) updates.push_back(make_update(peer));
  env.add_peers(2);
  env.gossip(2, updates);
  (void)env.take_actions();
  const auto ack_size_for = [&](std::uint64_t peer) {
    env.ping(peer);
    const auto acks = sent_packets(env.take_actions(), packet_kind::ack);
    REQUIRE(acks.size() == 1);
    return size_bound(acks[0]);
  };
  auto ping = env.make_packet(99, packet_kind::ping);
  ping.target = identity_of(1);
  CHECK(ack_size_for(99) <= size_bound(ping));
  CHECK(ack_size_for(2) > 2 * size_bound(ping));
}

TEST_CASE("a ping for an earlier epoch gets a reply with the current epoch") {
  swim_fixture env;
  auto misdirected = env.make_packet(2, packet_kind::ping);
  misdirected.target = identity_of(1, 3);
  env.receive(misdirected);
  REQUIRE(env.out.packets.size() == 1);
  CHECK(env.out.packets[0].payload.kind == packet_kind::gossip);
  CHECK(find_update(env.out.packets[0].payload, 1)->subject == identity_of(1));
}

TEST_CASE("an unresponsive peer is probed indirectly and then suspected and then declared dead") {
  swim_fixture env;
  env.add_peers(6);
  const auto probe = env.next_probe();
  const auto unresponsive = probe.target.node.value;
  env.take_actions();
  const auto probe_start = env.now;
  const auto responds = [&](std::uint64_t peer) { return peer != unresponsive; };
  env.run(600ms, responds);
  const auto requests = sent_packets(env.take_actions(), packet_kind::ping_request);
  REQUIRE(requests.size() == 3);
  CHECK(requests[0].target == probe.target);
  CHECK(requests[0].target_address == address_of(unresponsive));
  env.run(500ms, responds);
  CHECK(env.state_of(unresponsive) == state::suspect);
  CHECK(kinds_of(env.out) == event_kinds{event_kind::suspected});
  CHECK(env.out.events[0].subject.reporter == node_id{1});
  const auto broadcasts = sent_packets(env.take_actions(), packet_kind::gossip);
  REQUIRE(broadcasts.size() == 3);
  for (const auto& gossip : broadcasts) CHECK(find_update(gossip, unresponsive)->state == state::suspect);
  const auto max_timeout = suspicion_bounds_for(env.settings, 6).max_timeout;
  auto second_report = make_report(unresponsive, state::suspect, unresponsive == 3 ? 4 : 3);
  // The reporter's health score is poor (0 is healthy), so its report does not shorten the suspicion timeout.
  second_report.reporter_health = 8;
  env.gossip(unresponsive == 3 ? 4 : 3, {second_report});
  env.run(probe_start + 1s + max_timeout - 200ms - env.now, responds);
  CHECK(env.state_of(unresponsive) == state::suspect);
  env.run(2s, responds);
  CHECK(env.state_of(unresponsive) == state::dead);
  CHECK(kinds_of(env.out) == event_kinds{event_kind::died});
  CHECK(env.node.stats().deaths == 1);
}

TEST_CASE("a node whose clock was set back moves past the epoch of its previous run") {
  SUBCASE("other members report the previous run as dead") {
    swim_fixture env;
    env.add_peers(3);
    env.gossip(2, {make_update(1, state::dead, 3, 11)});
  }
  SUBCASE("other members report the previous run as alive at this node's address") {
    swim_fixture env;
    env.add_peers(3);
    auto previous_run = make_update(1, state::alive, 3, 11);
    previous_run.attributes = env.node.self().attributes;
    env.gossip(2, {previous_run});
    CHECK(env.out.stop_reason.empty());
    REQUIRE(env.out.new_identity);
    CHECK(*env.out.new_identity == identity_of(1, 12));
    CHECK(env.node.self().id == identity_of(1, 12));
    const auto broadcasts = sent_packets(env.out, packet_kind::gossip);
    REQUIRE_FALSE(broadcasts.empty());
    CHECK(broadcasts[0].from == identity_of(1, 12));
    CHECK(find_update(broadcasts[0], 1)->subject == identity_of(1, 12));
    env.take_actions();
    env.gossip(2, {previous_run});  // a duplicate has no effect
    CHECK_FALSE(env.out.new_identity);
  }
  SUBCASE("a ping arrives that is addressed to the previous run") {
    swim_fixture env;
    env.add_peers(3);
    auto ping = env.make_packet(2, packet_kind::ping);
    ping.target = identity_of(1, 11);
    env.receive(ping);
    REQUIRE(env.out.new_identity);
    CHECK(env.out.new_identity->epoch.value == 12);
  }
}

TEST_CASE("advance_epoch_past raises the epoch only if the previous run had a higher one") {
  swim_fixture env;
  actions out;
  env.node.advance_epoch_past({11}, env.now, out);
  REQUIRE(out.new_identity);
  CHECK(*out.new_identity == identity_of(1, 12));
  CHECK(env.node.self().id == identity_of(1, 12));
  actions second_out;
  env.node.advance_epoch_past({5}, env.now, second_out);
  CHECK_FALSE(second_out.new_identity);
}

TEST_CASE("the newer of two processes with the same name wins and the older one must stop") {
  SUBCASE("the older process learns of the newer one from an update") {
    swim_fixture env;
    env.add_peers(3);
    auto newer_process = make_update(1, state::alive, 0, 11);
    newer_process.attributes = make_attributes("node-1", address_of(50));
    env.gossip(2, {newer_process});
    CHECK(kinds_of(env.out) == event_kinds{event_kind::left});
    CHECK(env.out.stop_reason.find("another process has started under the name 'node-1'") == 0);
    CHECK(env.node.next_deadline() == never);
    env.take_actions();
    env.ping(2);
    env.node.tick(env.now + 1h, env.out);
    CHECK(env.out.packets.empty());
  }
  SUBCASE("the older process receives a packet from the newer one") {
    swim_fixture env;
    auto from_newer = env.make_packet(1, packet_kind::gossip);
    from_newer.from = identity_of(1, 11);
    from_newer.from_address = address_of(50);
    env.receive(from_newer);
    CHECK(env.node.self().state == state::left);
  }
  SUBCASE("the newer process notifies the older one") {
    swim_fixture env;
    auto from_older = env.make_packet(1, packet_kind::gossip);
    from_older.from = identity_of(1, 9);
    from_older.from_address = address_of(50);
    env.receive(from_older);
    REQUIRE(env.out.packets.size() == 1);
    CHECK(env.out.packets[0].destination == address_of(50));
    CHECK(env.out.packets[0].payload.updates[0].subject == identity_of(1));
    CHECK(env.node.self().state == state::alive);
  }
  SUBCASE("the newer process corrects a member that still knows the older one") {
    swim_fixture env;
    env.add_peers(4);
    env.run(5s);
    env.take_actions();
    env.ping(2, {make_update(1, state::alive, 3, 9)});
    CHECK(find_update(sent_packets(env.out, packet_kind::ack)[0], 1)->subject == identity_of(1));
  }
}

TEST_CASE("publish broadcasts a new version only if the registration is changed and valid") {
  swim_fixture env;
  env.add_peers(6);
  env.node.publish({{"shop.Cart", 1, 100}}, "east", env.now, env.out);
  CHECK(env.node.self().registration_version() == 1);
  const auto broadcasts = sent_packets(env.out, packet_kind::gossip);
  REQUIRE(broadcasts.size() == 3);
  CHECK(find_update(broadcasts[0], 1)->registration->zone == "east");
  env.take_actions();
  env.node.publish({{"shop.Cart", 1, 100}}, "east", env.now, env.out);
  CHECK(env.out.events.empty());
  env.node.publish(std::vector<service_entry>(1000, {"shop.Cart", 1, 100}), "east", env.now, env.out);
  CHECK(env.out.warnings.size() == 1);
  env.node.publish({{"", 1, 100}}, "east", env.now, env.out);
  CHECK(env.out.warnings.size() == 2);
  CHECK(env.node.self().registration_version() == 1);
}

TEST_CASE("a mode change increments the incarnation so that other members accept it") {
  swim_fixture env;
  env.add_peers(3);
  env.node.set_mode(mode::ready, env.now, env.out);
  env.node.set_mode(mode::ready, env.now, env.out);
  CHECK(env.node.self().incarnation == 1);
  CHECK(kinds_of(env.take_actions()) == event_kinds{event_kind::changed});
  auto draining = make_update(2, state::alive, 1);
  draining.mode = mode::draining;
  env.gossip(2, {draining});
  CHECK(kinds_of(env.out) == event_kinds{event_kind::changed});
  CHECK(env.node.find({2})->mode == mode::draining);
}

TEST_CASE("the ack to a ping with a different digest carries recently retired updates") {
  swim_fixture env;
  env.add_peers(9);
  env.gossip(2, {make_update(3, state::left), make_update(4, state::alive, 1)});
  env.run(10s);
  env.take_actions();
  const auto ack_for = [&](std::uint64_t digest) {
    auto ping = env.make_packet(5, packet_kind::ping);
    ping.target = identity_of(1);
    ping.digest = digest;
    env.receive(ping);
    return sent_packets(env.take_actions(), packet_kind::ack).at(0);
  };
  CHECK(ack_for(env.digest()).updates.empty());
  CHECK(ack_for(0).updates.empty());  // 0 means that the ping has no digest
  const auto ack = ack_for(env.digest() + 1);
  REQUIRE(find_update(ack, 3));
  CHECK(find_update(ack, 3)->state == state::left);
  CHECK(find_update(ack, 4)->incarnation == 1);
  CHECK(size_bound(ack) <= env.settings.max_packet_bytes);
  CHECK(sent_packets(env.out, packet_kind::gossip).empty());
  int resend_count = 1;
  while (!ack_for(env.digest() + 1).updates.empty() && resend_count < 100) ++resend_count;
  // Resends are capped by the retransmit limit. After that, only a full state exchange (sync) can repair the
  // difference between the member lists.
  CHECK(resend_count <= 8);
}

TEST_CASE("a node that was paused does not blame other members for the pause") {
  swim_fixture env;
  env.add_peers(6);
  env.gossip(3, {make_report(2, state::suspect, 3)});
  const auto probe = env.next_probe();
  env.take_actions();
  env.now += 100s;
  env.node.tick(env.now, env.out);
  CHECK(env.out.events.empty());
  CHECK(env.node.stats().stalls == 1);
  CHECK(env.node.local_health() == 1);
  CHECK(env.state_of(probe.target.node.value) != state::dead);
}

TEST_CASE("a node outranks every false claim about itself that its peers accept") {
  swim_fixture env;
  env.add_peers(3);
  const epoch largest{max_epoch_lead + env.node.self().id.epoch.value};
  auto claim = make_update(1, state::left);
  SUBCASE("the largest epoch") { claim.subject.epoch = largest; }
  SUBCASE("the largest incarnation") { claim = make_update(1, state::dead, 1u << 31); }
  SUBCASE("a newer list of services") {
    claim = make_update(1);
    claim.registration_version = 1'000'000;
  }
  env.gossip(2, {claim});
  CHECK(env.node.self().id.epoch > claim.subject.epoch);
}

TEST_CASE("the largest valid epoch advances with the clock") {
  swim_fixture env;
  env.add_peers(3);
  auto claim = make_update(3, state::left);
  claim.subject.epoch = epoch{max_epoch_lead + env.node.self().id.epoch.value + 1'000'000};
  env.gossip(2, {claim});
  CHECK(env.state_of(3) == state::alive);
  env.now += 1s;
  env.gossip(2, {claim});
  CHECK(env.state_of(3) == state::left);
}

TEST_CASE("a node that is wrongly reported as left continues with the next epoch") {
  swim_fixture env;
  env.add_peers(3);
  env.gossip(2, {make_update(1, state::left)});
  CHECK(env.out.stop_reason.empty());
  REQUIRE(env.out.new_identity);
  CHECK(env.out.new_identity->epoch == epoch{make_update(1, state::left).subject.epoch.value + 1});
  CHECK(env.node.self().state == state::alive);
  CHECK(find_update(env.take_actions().packets.front().payload, 1)->subject == env.node.self().id);
}

TEST_CASE("a node that verifies successors stops only if the newer process responds") {
  swim_fixture env;
  env.node.verify_successors();
  env.add_peers(3);
  auto claim = make_update(1, state::alive, 0, 20);
  claim.attributes = make_attributes("node-1", address_of(50));
  auto from_successor = env.make_packet(50, packet_kind::gossip);
  from_successor.from = claim.subject;
  env.gossip(2, {claim});
  env.receive(from_successor);
  REQUIRE(env.out.tcp_pings.size() == 1);
  CHECK(env.out.tcp_pings[0].target == claim.subject);
  CHECK(env.out.tcp_pings[0].address == address_of(50));
  env.node.on_successor_pinged(identity_of(1, 21), true, env.now, env.out);  // not the reported process
  CHECK(env.take_actions().stop_reason.empty());
  SUBCASE("the process responds") {
    env.node.on_successor_pinged(claim.subject, true, env.now, env.out);
    CHECK(env.out.stop_reason.find("another process has started") == 0);
  }
  SUBCASE("the report is false") {
    env.node.on_successor_pinged(claim.subject, false, env.now, env.out);
    CHECK(env.node.self().id == identity_of(1, 21));
    CHECK(env.take_actions().warnings.size() == 1);
    env.gossip(2, {claim});
    CHECK(env.out.tcp_pings.empty());
    CHECK(env.node.self().state == state::alive);
  }
  SUBCASE("the node has been led to take the reported epoch itself") {
    env.gossip(2, {make_update(1, state::left, 0, 19)});
    REQUIRE(env.node.self().id == claim.subject);
    env.node.on_successor_pinged(claim.subject, true, env.now, env.out);
    CHECK(env.node.self().state == state::alive);
  }
}
