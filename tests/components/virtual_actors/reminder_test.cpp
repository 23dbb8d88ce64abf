// Tests reminders, expiry and deletion in virtual time.
#include <doctest/doctest.h>

#include "manager_fixture.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

storage::row stored_row(manager_fixture& world) {
  storage::row found;
  world.store->load({world.service, "1"}, [&](const auto& loaded) { found = loaded.value(); });
  return found;
}

bool was_logged(const manager_fixture& world, std::string_view text) {
  return std::ranges::any_of(world.logged_errors,
                             [&](const auto& line) { return line.find(text) != line.npos; });
}

}  // namespace

TEST_CASE("a reminder fires once and on time after its key moves to another owner") {
  manager_fixture world({.idle_timeout = 1s}, 2);
  world.set_reminder("due", {{1min}});
  world.set_reminder("cancelled", {{1min}});
  world.set_reminder("cancelled", {});
  auto& old_owner = world.owner();
  world.kill(old_owner);
  for (auto& machine : world.machines)
    world_fixture::set_member_state(machine, old_owner, member_state::dead);
  world.advance(59900ms);
  CHECK(world.event_count("due") == 0);
  world.advance(150ms);
  CHECK(world.event_count("due") == 1);
  world.advance(1min);
  CHECK(world.event_count("due") + world.event_count("cancelled") == 1);
}

TEST_CASE("a backlog of reminders loads only as many actors as the memory budget allows") {
  manager_fixture world;
  constexpr std::uint32_t actors = 200;
  const std::string payload(100'000, 'x');
  for (std::uint32_t key = 1; key <= actors; ++key)
    world.run([&](activation& actor) { return actor.set_reminder("slow", {{1min}}, payload), do_nothing(); },
              key);
  runtime::permit other_uses(world.node_memory);
  other_uses.resize(world.node_memory->limit() - (8 << 20));
  world.hanging_events = {"slow"};
  world.restart(1min);
  world.advance(10s);
  CHECK(world.event_count("slow") * std::ssize(payload) <= 3 << 20);
  CHECK(world.event_count("slow") > 1);
  world.hanging_events = {};
  world.events = {};
  world.restart();
  world.advance(2min);
  CHECK(world.event_count("slow") == actors);
}

TEST_CASE("an actor whose reminder is always due does not block a backlog") {
  manager_fixture world;
  world.set_reminder("endless", {{1min, 1ms, missed_policy::catch_up}}, 1);
  for (std::uint32_t key = 2; key <= 10; ++key) world.set_reminder("once", {{2min}}, key);
  runtime::permit other_uses(world.node_memory);
  other_uses.resize(world.node_memory->limit() - (1 << 20));
  world.restart(24h);
  world.advance(5s);
  CHECK(world.event_count("once") == 9);
  const auto firings = world.event_count("endless");
  world.advance(5s);
  CHECK(world.event_count("endless") > firings);
}

TEST_CASE("missed reminders fire according to their missed_policy") {
  manager_fixture world;
  world.set_reminder("once", {{1min, 1min}});
  world.set_reminder("each", {{1min, 1min, missed_policy::catch_up}});
  world.set_reminder("skip", {{1min, 1min, missed_policy::skip}});
  world.restart(210s);
  CHECK(std::tuple(world.event_count("once"), world.event_count("each"), world.event_count("skip")) ==
        std::tuple(1, 3, 0));
  world.advance(30s);
  CHECK(std::tuple(world.event_count("once"), world.event_count("each"), world.event_count("skip")) ==
        std::tuple(2, 4, 1));
}

TEST_CASE("a reminder that throws is retried with backoff and does not delay other reminders") {
  manager_fixture world;
  world.failing_events = {"bad"};
  world.set_reminder("bad", {{1s}});
  for (std::uint32_t key = 1; key <= 1000; ++key) world.set_reminder("good", {{5s}}, key);
  world.restart(10s);
  CHECK(world.event_count("good") == 1000);
  world.advance(1min);
  CHECK((world.event_count("bad") >= 3 && world.event_count("bad") <= 5));
  CHECK(world.logged_errors.back().ends_with("bad fails"));
}

TEST_CASE("a handler that throws sets no reminder and a spawned task runs as a later turn") {
  manager_fixture world;
  world.run([](activation& actor) -> task<> {
    actor.set_reminder("never", {{1s}});
    throw std::runtime_error("no");
  });
  world.run([](activation& actor) {
    actor.spawn([&actor](troupe::context&) { return increment(actor); });
    return increment(actor);
  });
  world.advance(5s);
  CHECK(world.event_count("never") == 0);
  CHECK(world.value() == 2);
}

TEST_CASE("a reminder set in on_activate is not postponed by reactivation or lost if the first call fails") {
  manager_fixture world({.idle_timeout = 5s});
  world.sets_reminder_on_activate = true;
  world.run([](auto&) -> task<> { throw std::runtime_error("no"); });
  world.advance(190s);
  CHECK(world.event_count("regular") == 3);
}

TEST_CASE("a reminder that keeps failing becomes a dead letter until it is set again") {
  manager_fixture world({.max_attempts = 3});
  world.failing_events = {"bad"};
  world.set_reminder("bad", {{1s, 1s}});
  world.advance(1h);
  CHECK(world.event_count("bad") == 3);
  CHECK(world.owner().stats().dead_letters == 1);
  CHECK(was_logged(world, "reminder 'bad' of test.Cell '1' is a dead letter after attempt 3"));
  world.failing_events = {};
  world.set_reminder("bad", {{1s}});
  world.advance(2s);
  CHECK(world.event_count("bad") == 4);
}

TEST_CASE("a reminder that kills the only node without a report becomes a dead letter after five deaths") {
  manager_fixture world;
  world.hanging_events = {"poison"};
  world.set_reminder("poison", {{1s}});
  for (int crashes = 0, second = 0; second < 120; ++second, world.advance(1s))
    if (world.event_count("poison") > crashes) ++crashes, world.restart();
  CHECK(world.event_count("poison") == 5);
  CHECK(was_logged(world, "reminder 'poison' of test.Cell '1' was the only suspect on a node that died"));
  CHECK(was_logged(world, "is a dead letter: it is quarantined"));
}

TEST_CASE("a reminder does not fire once the store is known to reject writes, and none fires twice") {
  manager_fixture world;
  world.set_reminder("early", {{100ms}}, 2);
  world.set_reminder("mail", {{4s}});
  world.machines[0].saves_hang_until = world.now + 30s;
  world.advance(29s);
  CHECK(world.event_count("mail") == 0);
  world.advance(30s);
  CHECK(world.event_count("mail") == 1);
  CHECK(world.event_count("early") == 1);
}

TEST_CASE("reminders ignore a short jump of the wall clock and follow a lasting one") {
  manager_fixture world;
  world.set_reminder("tick", {{1s, 1s}});
  world.set_reminder("in an hour", {{1h}});
  world.advance(500ms);
  for (const duration offset : {24h, 0h, -24h, 0h}) {
    world.machines[0].wall_clock_offset = offset;
    world.advance(5s);
  }
  CHECK(world.event_count("tick") == 20);
  CHECK(world.event_count("in an hour") == 0);
  world.machines[0].wall_clock_offset = 2h;
  world.advance(65s);
  CHECK(world.event_count("in an hour") == 1);
}

TEST_CASE("a deleted or expired actor loses its state and reminders, and later its row") {
  manager_fixture world({.idle_timeout = 5s});
  world.run(increment);
  world.set_reminder("later", {{1min}});
  const auto old_version = stored_row(world).version;
  SUBCASE("deleted") {
    world.run([](activation& actor) { return actor.delete_actor(), do_nothing(); });
  }
  SUBCASE("expired") {
    world.run([](activation& actor) { return actor.set_expiry(30s), do_nothing(); });
  }
  world.advance(40s);
  CHECK(virtual_actors::actor_record::parse(stored_row(world).bytes).value().is_deleted());
  world.advance(6min);
  CHECK(stored_row(world).version == 0);
  CHECK(world.event_count("later") == 0);
  CHECK(world.event_count("+1") == 1);  // the cleanup has not run on_activate
  world.run(increment);
  CHECK(world.value() == 1);
  CHECK(stored_row(world).version > old_version + 10);
}

TEST_CASE("a call does not see an actor that expired while no node was running") {
  manager_fixture world;
  world.run([](activation& actor) { return actor.set_expiry(3s), increment(actor); });
  world.restart(1min);
  CHECK(world.value() == 0);
}

TEST_CASE("an idle actor with state causes no writes") {
  manager_fixture world;
  world.run(increment);
  world.advance(10min);
  CHECK(world.owner().stats().saves == 1);
}
