// Tests when, and in which order, members that have died or left are removed from the member table.
#include <doctest/doctest.h>

#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("a full list drops the member that departed first and keeps members that came back") {
  auto config = swim_fixture::test_options();
  config.max_members = 5;
  swim_fixture env(config);
  env.add_peers(5);
  for (const std::uint64_t node : {2, 3, 4}) {
    env.gossip(5, {make_update(node, state::left)});
    env.run(1s);
  }
  env.gossip(5, {make_update(2, state::alive, 0, 11), make_update(6)});
  CHECK(env.has_member(2));
  CHECK_FALSE(env.has_member(3));
  CHECK(env.has_member(4));
}

TEST_CASE("a member is reaped five minutes after leaving or reconnect_timeout after dying") {
  auto config = swim_fixture::test_options();
  config.reconnect_timeout = 10min;
  swim_fixture env(config);
  env.add_peers(6);
  env.run(6s);  // so that the deaths, 4 s later, coincide with the periodic reaping
  env.report_dead({3, 4}, 5);
  env.gossip(5,
             {make_update(2, state::left), make_update(4, state::left)});  // node 4 was first declared dead
  env.run(299s);
  CHECK(env.node.members().size() == 6);
  env.run(1s);
  CHECK(env.node.members().size() == 4);
  env.run(299s);
  CHECK(env.has_member(3));
  env.run(1s);
  CHECK_FALSE(env.has_member(3));
}

TEST_CASE("a member that left cannot return in the same epoch even after it is reaped") {
  swim_fixture env;
  env.add_peers(6);
  env.gossip(2, {make_update(2, state::left)});
  CHECK(kinds_of(env.take_actions()) == event_kinds{event_kind::left});
  env.gossip(3, {make_update(2, state::alive, 5), make_report(2, state::dead, 3, 9)});
  CHECK(env.out.events.empty());
  env.run(6min);
  CHECK_FALSE(env.has_member(2));
  CHECK(kinds_of(env.take_actions()) == event_kinds{event_kind::forgotten});
  env.gossip(3, {make_update(2, state::alive, 5)});  // a stale update from a process that was paused
  env.sync_from(3, {make_update(2, state::alive, 5)});
  CHECK_FALSE(env.has_member(2));
  env.gossip(3, {make_update(2, state::alive, 0, 11)});
  CHECK(env.has_member(2));
}

TEST_CASE("a reaped dead member is revived by its refutation but not by a stale update") {
  options config;
  config.reconnect_timeout = 30s;
  swim_fixture env(config);
  env.add_peers(6);
  env.report_dead({2}, 3);
  env.run(45s);
  CHECK_FALSE(env.has_member(2));
  env.gossip(3, {make_update(2)});
  CHECK_FALSE(env.has_member(2));
  env.gossip(2, {make_update(2, state::alive, 1)});  // node 2 refutes its death
  CHECK(env.has_member(2));
}

TEST_CASE("new members beyond max_members are dropped with one warning unless one can be reaped") {
  auto config = swim_fixture::test_options();
  config.max_members = 4;
  swim_fixture env(config);
  env.add_peers(4);
  env.gossip(2, {make_update(5), make_update(6)});
  CHECK(env.node.members().size() == 4);
  CHECK(env.node.stats().dropped_members == 2);
  CHECK(env.out.warnings.size() == 1);
  env.gossip(3, {make_update(3, state::left)});
  env.gossip(2, {make_update(5)});
  CHECK(env.has_member(5));
  CHECK_FALSE(env.has_member(3));
}
