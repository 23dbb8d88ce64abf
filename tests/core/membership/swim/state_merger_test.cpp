// Tests how updates from other members are merged into the member table.
#include "membership/swim/state_merger.hpp"

#include <memory>
#include <vector>

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

/// Extends `component_fixture` with the failure detector that the merger needs.
struct merger_fixture : component_fixture {
  failure_detector detector{settings};

  merge_result merge(const update& incoming, std::uint64_t sender = 3, channel transport = channel::packet) {
    return merge_update(incoming,
                        {transport, propagation_mode::rebroadcast, identity_of(sender), address_of(sender)},
                        detector, context());
  }
};

}  // namespace

TEST_CASE("a merge result names new suspects and departed members") {
  merger_fixture env;
  env.add_peers(9);
  CHECK(env.merge(make_report(2, state::suspect, 3)).new_suspect == node_id{2});
  CHECK_FALSE(env.merge(make_report(2, state::suspect, 4)).new_suspect);  // node 2 was already suspected
  CHECK_FALSE(env.merge(make_report(4, state::suspect, 3), 3, channel::stream).new_suspect);
  CHECK(env.merge(make_update(5, state::left)).departed == node_id{5});
  CHECK_FALSE(env.merge(make_update(5, state::left)).departed);
  env.now += 2s;
  CHECK(env.merge(make_report(2, state::dead, 4), 4).departed == node_id{2});
}

TEST_CASE("a node must stop if a newer process has its name but not if it is reported as left") {
  merger_fixture env;
  env.add_peers(3);
  auto newer_process = make_update(1, state::alive, 0, 11);
  newer_process.attributes = make_attributes("node-1", address_of(50));
  const auto superseded = env.merge(newer_process);
  CHECK(superseded.successor_epoch == epoch{11});
  CHECK(superseded.successor == address_of(50));
  const auto reported_left = env.merge(make_update(1, state::left));
  CHECK_FALSE(reported_left.successor_epoch);
  CHECK(reported_left.conflicting_epoch == env.table.self_identity().epoch);
  // A report that an earlier run of this node (epoch 9) has left does not stop the node either.
  CHECK_FALSE(env.merge(make_update(1, state::left, 0, 9)).successor_epoch);
  CHECK(env.gossip.broadcasts().contains({1}));  // the node announces its current run to correct the report
  // The node is still running, because `merge` only reports that the node must stop. The `swim` class is what
  // stops it.
  CHECK(env.table.is_running());
}

TEST_CASE("a suspected node refutes with a higher incarnation and raises its own health score") {
  merger_fixture env;
  env.add_peers(5);
  env.merge(make_report(1, state::suspect, 3, 4));
  CHECK(env.table.self().incarnation == 5);
  CHECK(env.health.value() == 1);
  CHECK(env.stats.refutations == 1);
  CHECK(sent_packets(env.out, packet_kind::gossip).size() == 3);
  // The node has already refuted this suspicion, so the repeated report changes nothing.
  env.merge(make_report(1, state::suspect, 3, 4));
  CHECK(env.table.self().incarnation == 5);
  // An update claims an incarnation that this node never used, so the node must move past that number.
  env.merge(make_update(1, state::alive, 9));
  CHECK(env.table.self().incarnation == 10);
  CHECK(env.health.value() == 1);
}

TEST_CASE("local-only updates are not rebroadcast and a missing registration is fetched") {
  merger_fixture env;
  env.add_peers(3);
  const update_source local_only{channel::stream, propagation_mode::local_only, identity_of(3),
                                 address_of(3)};
  merge_update(make_update(7), local_only, env.detector, env.context());
  CHECK(env.table.find({7}) != nullptr);
  CHECK_FALSE(env.gossip.broadcasts().contains({7}));
  auto version_only = make_update(8);
  version_only.registration_version = 2;
  env.merge(version_only);
  CHECK(env.gossip.broadcasts().contains({8}));
  CHECK(env.out.syncs == std::vector{address_of(3)});
  env.now += 2s;
  env.merge(make_service_update(8, 2, "shop.Cart"));
  CHECK(env.record_of(8).registration_version() == 2);
}

TEST_CASE("a tombstone updates a known member and is only stored for an unknown one") {
  merger_fixture env;
  env.add_peers(4);
  const update_source source{channel::stream, propagation_mode::rebroadcast, identity_of(3), address_of(3)};
  const auto apply_tombstone = [&](const sync_digest& tombstone) {
    return membership::merge_tombstone(tombstone, source, env.detector, env.context());
  };
  apply_tombstone({identity_of(77), 3, 0, state::dead});
  CHECK(env.table.find({77}) == nullptr);
  CHECK(env.table.forgotten().is_stale({77}, {{10}, 3, state::alive}));
  // A bare notice of death (tombstone) for SWIM incarnation 5 of node 2 is ignored, because this node knows
  // only incarnation 0.
  apply_tombstone({identity_of(2), 5, 0, state::dead});
  CHECK(env.state_of(2) == state::alive);
  // If a member's death is learned through a full state exchange (sync), the member only becomes a suspect.
  apply_tombstone({identity_of(2), 0, 0, state::dead});
  CHECK(env.state_of(2) == state::suspect);
  CHECK(apply_tombstone({identity_of(4), 0, 0, state::left}).departed == node_id{4});
  CHECK(env.state_of(4) == state::left);
}

TEST_CASE("a death is accepted only after the suspect has had the minimum timeout to refute") {
  merger_fixture env;
  env.add_peers(9);
  env.merge(make_report(2, state::suspect, 3), 3);
  env.now += 1999ms;
  env.merge(make_report(2, state::dead, 4), 4);
  CHECK(env.state_of(2) == state::suspect);
  env.now += 1ms;
  env.merge(make_report(2, state::dead, 4), 4);  // A repeat of the early report is no new evidence.
  CHECK(env.state_of(2) == state::suspect);
  env.merge(make_report(2, state::dead, 4), 5);
  CHECK(env.state_of(2) == state::dead);
}

TEST_CASE("a suspect has the minimum timeout again to refute a death at a later incarnation") {
  merger_fixture env;
  env.add_peers(9);
  env.merge(make_report(2, state::suspect, 3), 3);
  env.now += 2s;
  auto death = make_report(2, state::dead, 4);
  ++death.incarnation;
  env.merge(death, 4);
  env.merge(death, 5);
  CHECK(env.state_of(2) == state::suspect);
  env.now += 2s;
  env.merge(death, 6);
  CHECK(env.state_of(2) == state::dead);
}

TEST_CASE("a death is accepted only from two different senders") {
  merger_fixture env;
  env.add_peers(9);
  env.merge(make_report(2, state::dead, 3), 3);
  CHECK(env.state_of(2) == state::suspect);
  env.now += 2s;
  env.merge(make_report(2, state::dead, 3), 3);
  CHECK(env.state_of(2) == state::suspect);
  // A report from a second member does not confirm the death if that member is itself unhealthy (health score
  // 9, where 0 is healthy).
  env.merge(make_report_with_health(2, state::dead, 4, 9), 4);
  CHECK(env.state_of(2) == state::suspect);
  env.merge(make_report(2, state::dead, 4), 4);
  CHECK(env.state_of(2) == state::dead);
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("a suspect becomes alive by refuting with a higher incarnation") {
  swim_fixture env;
  env.add_peers(6);
  env.gossip(3, {make_report(2, state::suspect, 3)});
  env.gossip(3, {make_update(2)});  // a refutation needs a higher incarnation
  CHECK(env.state_of(2) == state::suspect);
  env.gossip(2, {make_update(2, state::alive, 1)});
  CHECK(kinds_of(env.out) == event_kinds{event_kind::suspected, event_kind::refuted});
  env.gossip(3, {make_report(2, state::suspect, 3)});
  env.run(60s);
  CHECK(env.state_of(2) == state::alive);
}

TEST_CASE("a node refutes a suspicion about itself immediately and also replies to the sender") {
  swim_fixture env;
  env.add_peers(6);
  env.ping(2, {make_report(1, state::suspect, 3)});
  CHECK(env.node.self().incarnation == 1);
  CHECK(env.node.local_health() == 1);
  CHECK(kinds_of(env.out) == event_kinds{event_kind::refuted});
  const auto requested = env.take_actions();
  CHECK(sent_packets(requested, packet_kind::gossip).size() == 3);
  CHECK(find_update(sent_packets(requested, packet_kind::ack)[0], 1)->incarnation == 1);
  // This report that the node is dead has an outdated incarnation number. The node therefore only replies to
  // the sender with its current number.
  env.gossip(2, {make_report(1, state::dead, 3)});
  CHECK(env.node.self().incarnation == 1);
  CHECK(find_update(sent_packets(env.out, packet_kind::gossip)[0], 1)->incarnation == 1);
}

TEST_CASE("a reported death starts as a suspicion and a sync never confirms it") {
  swim_fixture env;
  env.add_peers(6);
  env.gossip(3, {make_report(2, state::dead, 3)});
  CHECK(env.state_of(2) == state::suspect);
  env.run(4s);
  env.sync_from(3, {make_update(3), make_report(2, state::dead, 3), make_report(4, state::dead, 3)});
  CHECK(env.state_of(2) == state::suspect);
  CHECK(env.state_of(4) == state::suspect);
  env.gossip(3, {make_report(2, state::dead, 3)});  // a duplicate from the same sender
  CHECK(env.state_of(2) == state::suspect);
  env.gossip(5, {make_report(2, state::dead, 3)});
  CHECK(env.state_of(2) == state::dead);
  CHECK(kinds_of(env.out) == event_kinds{event_kind::suspected, event_kind::suspected, event_kind::died});
}

TEST_CASE("a restarted member replaces its previous epoch immediately regardless of its state") {
  for (const auto previous_state : {state::alive, state::suspect, state::left}) {
    swim_fixture env;
    env.add_peers(6);
    if (previous_state != state::alive)
      env.gossip(3, {make_report(2, previous_state, previous_state == state::suspect ? 3 : 0)});
    env.gossip(3, {make_service_update(2, 4, "old.Service")});
    env.take_actions();
    env.gossip(3, {make_update(2, state::alive, 0, 11)});
    CHECK(kinds_of(env.out) == event_kinds{event_kind::joined});
    CHECK(env.node.find({2})->id == identity_of(2, 11));
    CHECK(env.node.find({2})->registration.version == 0);
    CHECK(env.state_of(2) == state::alive);
    env.take_actions();
    env.gossip(3, {make_update(2, state::dead, 9, 10), make_service_update(2, 9, "old.Service")});
    CHECK(env.out.events.empty());
    env.run(60s);
    CHECK(env.state_of(2) == state::alive);
  }
}

TEST_CASE("unknown members that are dead or have left are not added even by stale alive updates") {
  swim_fixture env;
  env.add_peers(3);
  env.sync_from(2, {make_report(7, state::dead, 3), make_update(8, state::left)});
  CHECK_FALSE(env.has_member(7));
  CHECK_FALSE(env.has_member(8));
  CHECK(env.out.events.empty());
  env.gossip(2, {make_update(7), make_update(8)});
  CHECK_FALSE(env.has_member(7));
  CHECK_FALSE(env.has_member(8));
}

TEST_CASE("an unknown member is not added as a suspect") {
  swim_fixture env;
  env.add_peers(3);
  env.gossip(2, {make_report(7, state::suspect, 3)});
  CHECK_FALSE(env.has_member(7));
  env.sync_from(2, {make_report(7, state::suspect, 3)});
  CHECK_FALSE(env.has_member(7));
  CHECK(env.out.events.empty());
  env.gossip(2, {make_update(7, state::alive, 1)});  // node 7 has refuted the suspicion
  CHECK(env.has_member(7));
}

TEST_CASE("a registration is replaced only by a higher version") {
  swim_fixture env;
  env.add_peers(3);
  env.gossip(2, {make_service_update(2, 2, "shop.Cart")});
  CHECK(kinds_of(env.take_actions()) == event_kinds{event_kind::changed});
  env.gossip(2, {make_service_update(2, 1, "old.Cart"), make_service_update(2, 2, "other.Cart")});
  CHECK(env.out.events.empty());
  CHECK(env.node.find({2})->registration.services[0].name == "shop.Cart");
  env.gossip(2, {make_service_update(2, 3, "new.Cart")});
  CHECK(env.node.find({2})->registration.version == 3);
}

TEST_CASE("invalid updates are counted and ignored") {
  swim_fixture env;
  env.add_peers(3);
  auto empty_name = make_update(7);
  empty_name.attributes = make_attributes("", address_of(7));
  auto no_address = make_update(7);
  no_address.attributes = make_attributes("node-7", {});
  auto huge_incarnation = make_update(2, state::alive, std::uint64_t{1} << 60);
  auto zero_epoch = make_update(7, state::alive, 0, 0);
  auto zero_weight = make_service_update(7, 1, "x");
  zero_weight.registration = std::make_shared<const registration>(registration{1, "", {{"x", 1, 0}}});
  auto no_attributes = make_update(7);
  no_attributes.attributes.reset();
  env.gossip(2, {empty_name, no_address, huge_incarnation, zero_epoch, zero_weight, no_attributes});
  CHECK(env.node.stats().ignored_updates == 6);
  CHECK(env.node.members().size() == 3);
  CHECK(env.node.find({2})->incarnation == 0);
}
