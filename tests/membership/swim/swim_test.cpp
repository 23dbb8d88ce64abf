// One core, spoken to packet by packet in virtual time: what none of its parts does alone.
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "core_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("a ping is acked with its sequence; one for another process is not") {
  core_fixture s;
  s.ping(2);
  auto acks = sent(s.take(), packet_kind::ack);
  REQUIRE(acks.size() == 1);
  CHECK(acks[0].sequence == 77);
  CHECK(acks[0].target == life_of(1));
  auto stray = s.from(2, packet_kind::ping, {about(3)});
  stray.target = life_of(5);
  s.receive(stray);
  s.receive(s.from(1, packet_kind::gossip, {about(3)}));  // its own echo
  stray.from = {};
  s.receive(stray);
  CHECK(s.out.packets.empty());
  CHECK_FALSE(s.knows(3));
  CHECK(s.node.counted().ignored_packets == 3);
}

TEST_CASE("who is no member gets no longer answer than what came, whatever there is to tell") {
  core_fixture s;
  std::vector<update> news;
  for (std::uint64_t who = 10; who < 40; ++who) news.push_back(about(who));
  s.gossip(2, {about(2)});
  s.gossip(2, news);
  (void)s.take();
  const auto answer_to = [&](std::uint64_t who) {
    s.ping(who);
    const auto acks = sent(s.take(), packet_kind::ack);
    REQUIRE(acks.size() == 1);
    return size_bound(acks[0]);
  };
  auto asked = s.from(99, packet_kind::ping);
  asked.target = life_of(1);
  CHECK(answer_to(99) <= size_bound(asked));
  CHECK(answer_to(2) > 2 * size_bound(asked));
}

TEST_CASE("a ping for an earlier life is answered with the present one") {
  core_fixture s;
  auto stray = s.from(2, packet_kind::ping);
  stray.target = life_of(1, 3);
  s.receive(stray);
  REQUIRE(s.out.packets.size() == 1);
  CHECK(s.out.packets[0].what.kind == packet_kind::gossip);
  CHECK(find(s.out.packets[0].what, 1)->subject == life_of(1));
}

TEST_CASE("a silent peer is probed, asked after, suspected, and then dead") {
  core_fixture s;
  s.meet(6);
  const auto probe = s.next_probe();
  const auto silent = probe.target.node.value;
  s.take();
  const auto begun = s.now;
  const auto mute = [&](std::uint64_t peer) { return peer != silent; };
  s.run(600ms, mute);
  const auto requests = sent(s.take(), packet_kind::ping_request);
  REQUIRE(requests.size() == 3);
  CHECK(requests[0].target == probe.target);
  CHECK(requests[0].target_address == address_of(silent));
  s.run(500ms, mute);
  CHECK(s.seen(silent) == state::suspect);
  CHECK(kinds(s.out) == happened{event_kind::suspected});
  CHECK(s.out.events[0].subject.reporter == node_id{1});
  const auto told = sent(s.take(), packet_kind::gossip);
  REQUIRE(told.size() == 3);
  for (const auto& gossip : told) CHECK(find(gossip, silent)->state == state::suspect);
  const auto longest = bounds_of(s.settings, 6).longest;
  auto other = accused(silent, state::suspect, silent == 3 ? 4 : 3);
  other.reporter_health = 8;  // its word shortens nothing
  s.gossip(silent == 3 ? 4 : 3, {other});
  s.run(begun + 1s + longest - 200ms - s.now, mute);
  CHECK(s.seen(silent) == state::suspect);
  s.run(2s, mute);
  CHECK(s.seen(silent) == state::dead);
  CHECK(kinds(s.out) == happened{event_kind::died});
  CHECK(s.node.counted().deaths == 1);
}

TEST_CASE("a node whose clock was set back outlives its earlier life") {
  SUBCASE("which others hold for dead") {
    core_fixture s;
    s.meet(3);
    s.gossip(2, {about(1, state::dead, 3, 11)});
  }
  SUBCASE("which listened where it listens itself") {
    core_fixture s;
    s.meet(3);
    auto past = about(1, state::alive, 3, 11);
    past.attributes = s.node.self().who;
    s.gossip(2, {past});
    CHECK(s.out.end.empty());
    REQUIRE(s.out.renewed);
    CHECK(*s.out.renewed == life_of(1, 12));
    CHECK(s.node.self().self == life_of(1, 12));
    const auto told = sent(s.out, packet_kind::gossip);
    REQUIRE_FALSE(told.empty());
    CHECK(told[0].from == life_of(1, 12));
    CHECK(find(told[0], 1)->subject == life_of(1, 12));
    s.take();
    s.gossip(2, {past});  // once more
    CHECK_FALSE(s.out.renewed);
  }
  SUBCASE("for which somebody looks here") {
    core_fixture s;
    s.meet(3);
    auto ping = s.from(2, packet_kind::ping);
    ping.target = life_of(1, 11);
    s.receive(ping);
    REQUIRE(s.out.renewed);
    CHECK(s.out.renewed->epoch.value == 12);
  }
}

TEST_CASE(
    "an earlier life that is dead elsewhere is outlived before the node enters, whatever its clock said") {
  core_fixture s;
  actions out;
  s.node.outlive({11}, out);
  REQUIRE(out.renewed);
  CHECK(*out.renewed == life_of(1, 12));
  CHECK(s.node.self().self == life_of(1, 12));
  actions later;
  s.node.outlive({5}, later);
  CHECK_FALSE(later.renewed);
}

TEST_CASE("of two processes with one name the later wins, and the earlier is told to stop") {
  SUBCASE("the earlier hears of it in an update") {
    core_fixture s;
    s.meet(3);
    auto later = about(1, state::alive, 0, 11);
    later.attributes = make_attributes("node-1", address_of(50));
    s.gossip(2, {later});
    CHECK(kinds(s.out) == happened{event_kind::left});
    CHECK(s.out.end.find("another process has started under the name 'node-1'") == 0);
    CHECK(s.node.next_deadline() == never);
    s.take();
    s.ping(2);
    s.node.tick(s.now + 1h, s.out);
    CHECK(s.out.packets.empty());
  }
  SUBCASE("the earlier hears the later itself") {
    core_fixture s;
    auto later = s.from(1, packet_kind::gossip);
    later.from = life_of(1, 11);
    later.from_address = address_of(50);
    s.receive(later);
    CHECK(s.node.self().state == state::left);
  }
  SUBCASE("the later tells the earlier") {
    core_fixture s;
    auto earlier = s.from(1, packet_kind::gossip);
    earlier.from = life_of(1, 9);
    earlier.from_address = address_of(50);
    s.receive(earlier);
    REQUIRE(s.out.packets.size() == 1);
    CHECK(s.out.packets[0].to == address_of(50));
    CHECK(s.out.packets[0].what.updates[0].subject == life_of(1));
    CHECK(s.node.self().state == state::alive);
  }
  SUBCASE("others who hold the earlier are told of the later") {
    core_fixture s;
    s.meet(4);
    s.run(5s);
    s.take();
    s.ping(2, {about(1, state::alive, 3, 9)});
    CHECK(find(sent(s.out, packet_kind::ack)[0], 1)->subject == life_of(1));
  }
}

TEST_CASE("publishing raises the version and tells at once; the same again does nothing") {
  core_fixture s;
  s.meet(6);
  s.node.publish({{"shop.Cart", 1, 100}}, "east", s.now, s.out);
  CHECK(s.node.self().document_version() == 1);
  const auto told = sent(s.out, packet_kind::gossip);
  REQUIRE(told.size() == 3);
  CHECK(find(told[0], 1)->registration->zone == "east");
  s.take();
  s.node.publish({{"shop.Cart", 1, 100}}, "east", s.now, s.out);
  CHECK(s.out.events.empty());
  s.node.publish(std::vector<service_entry>(400, {"shop.Cart", 1, 100}), "east", s.now, s.out);
  CHECK(s.out.notes.size() == 1);
  s.node.publish({{"", 1, 100}}, "east", s.now, s.out);
  CHECK(s.out.notes.size() == 2);
  CHECK(s.node.self().document_version() == 1);
}

TEST_CASE("a change of mode raises the incarnation, so that others take it over") {
  core_fixture s;
  s.meet(3);
  s.node.set_mode(mode::ready, s.now, s.out);
  s.node.set_mode(mode::ready, s.now, s.out);
  CHECK(s.node.self().incarnation == 1);
  CHECK(kinds(s.take()) == happened{event_kind::changed});
  auto draining = about(2, state::alive, 1);
  draining.mode = mode::draining;
  s.gossip(2, {draining});
  CHECK(kinds(s.out) == happened{event_kind::changed});
  CHECK(s.node.find({2})->mode == mode::draining);
}

TEST_CASE(
    "a ping from a view that differs is answered with the latest news, though it was told often enough") {
  core_fixture s;
  s.meet(9);
  s.gossip(2, {about(3, state::left), about(4, state::alive, 1)});
  s.run(10s);
  s.take();
  const auto answer = [&](std::uint64_t digest) {
    auto ping = s.from(5, packet_kind::ping);
    ping.target = life_of(1);
    ping.digest = digest;
    s.receive(ping);
    return sent(s.take(), packet_kind::ack).at(0);
  };
  CHECK(answer(s.digest()).updates.empty());
  CHECK(answer(0).updates.empty());  // it has none
  const auto told = answer(s.digest() + 1);
  REQUIRE(find(told, 3));
  CHECK(find(told, 3)->state == state::left);
  CHECK(find(told, 4)->incarnation == 1);
  CHECK(size_bound(told) <= s.settings.max_packet_bytes);
  CHECK(sent(s.out, packet_kind::gossip).empty());
  int times = 1;
  while (!answer(s.digest() + 1).updates.empty() && times < 100) ++times;
  CHECK(times <= 8);  // up to the budget once more, and then a sync has to find out
}

TEST_CASE("a node that was stopped accuses nobody of its own absence") {
  core_fixture s;
  s.meet(6);
  s.gossip(3, {accused(2, state::suspect, 3)});
  const auto probe = s.next_probe();
  s.take();
  s.now += 100s;
  s.node.tick(s.now, s.out);
  CHECK(s.out.events.empty());
  CHECK(s.node.counted().stalls == 1);
  CHECK(s.node.local_health() == 1);
  CHECK(s.seen(probe.target.node.value) != state::dead);
}

TEST_CASE("a life that nobody can outlive is no reason to try") {
  core_fixture s;
  s.meet(3);
  const auto before = s.node.self().self;
  auto endless = about(1, state::left);
  endless.subject.epoch = epoch{epoch_max};
  s.gossip(2, {endless});
  CHECK(s.node.self().self == before);
  CHECK_FALSE(s.out.renewed);
}

TEST_CASE("a node that others hold for left goes on as its next life") {
  core_fixture s;
  s.meet(3);
  s.gossip(2, {about(1, state::left)});
  CHECK(s.out.end.empty());
  REQUIRE(s.out.renewed);
  CHECK(s.out.renewed->epoch == epoch{about(1, state::left).subject.epoch.value + 1});
  CHECK(s.node.self().state == state::alive);
  CHECK(find(s.take().packets.front().what, 1)->subject == s.node.self().self);
}
