// Tests when, and in which order, members that have died or left are removed from the member table.
#include "membership/swim/reap_queue.hpp"

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

void depart(component_fixture& env, std::uint64_t node, state departed_state) {
  env.table.set_state(env.record_of(node), departed_state, {}, env.random, env.now);
  env.reaper.add({node}, departed_state, env.now);
}

}  // namespace

TEST_CASE("reap_oldest removes the member that departed first and skips members that came back") {
  component_fixture env;
  env.add_peers(5);
  for (const std::uint64_t node : {2, 3, 4}) {
    depart(env, node, node == 3 ? state::dead : state::left);
    env.now += 1s;
  }
  env.table.set_state(env.record_of(2), state::alive, {}, env.random, env.now);
  env.reaper.reap_oldest(env.context());
  CHECK(env.table.find({3}) == nullptr);
  CHECK(env.table.forgotten().find({3})->state == state::dead);
  CHECK(env.take_events() == event_kinds{event_kind::forgotten});
  env.reaper.reap_oldest(env.context());
  CHECK(env.table.find({4}) == nullptr);
  env.reaper.reap_oldest(env.context());
  CHECK(env.table.members().size() == 3);  // nodes 1, 2 and 5 are alive
}

TEST_CASE("a member is reaped five minutes after leaving or reconnect_timeout after dying") {
  component_fixture env;
  env.settings.reconnect_timeout = 1h;
  env.add_peers(4);
  depart(env, 2, state::left);
  depart(env, 3, state::dead);
  const auto departed_at = env.now;
  const auto time_until_reaped = [&](std::uint64_t node) {
    while (env.table.find({node}) != nullptr) {
      env.now = env.reaper.next_deadline();
      env.reaper.tick(env.context());
    }
    return env.now - departed_at;
  };
  CHECK(time_until_reaped(2) == 5min);
  CHECK(time_until_reaped(3) == 1h);
  env.reaper.tick(env.context());  // the next sweep is not due yet
  CHECK(env.reaper.next_deadline() == env.now + 10s);
}

// --- Tests with the complete state machine ----------------------------------------------------------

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
  env.gossip(3, {make_report(2, state::suspect, 3)});
  env.gossip(3, {make_report(2, state::dead, 3)});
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
