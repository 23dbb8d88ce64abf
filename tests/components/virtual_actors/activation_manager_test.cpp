// Tests the lifecycle of a virtual actor in virtual time: executing calls one at a time (turns), saving
// state, deactivation, and handoff to another node.
#include <doctest/doctest.h>

#include "manager_fixture.hpp"

using namespace troupe;
using namespace troupe::test;

// --- Executing calls and saving state ------------------------------------------------------------------

TEST_CASE("calls to one key run sequentially and a full queue does not affect other keys") {
  manager_fixture world({.max_queued_calls = 50});
  int rejected = 0;
  for (int i = 0; i < 60; ++i)
    world.call(world.owner(), 1, increment, [&](const auto& outcome) { rejected += outcome.index() == 1; });
  const auto start_time = world.now;
  CHECK(world.run(increment, 2) == "");
  CHECK(world.now - start_time <= 5ms);
  world.advance(1s);
  CHECK(rejected == 9);
  CHECK(world.value() == 51);
  CHECK(world.event_count("+1") == 1);
}

TEST_CASE("an actor at twice its capacity executes only calls that will meet their deadline") {
  manager_fixture world;
  int in_time = 0, late = 0;
  for (int i = 0; i < 400; ++i, world.advance(250ms))
    world.call(
        world.owner(), 1, [&](auto&) { return sleep_for(world, 500ms); },
        [&, deadline = world.now + 10s](const auto& outcome) {
          if (outcome_as<virtual_actors::done>(outcome) != nullptr) ++(world.now < deadline ? in_time : late);
        });
  CHECK(in_time >= 195);
  CHECK(late == 0);
}

TEST_CASE("a stuck turn and a partition and another cluster's store are logged") {
  manager_fixture world({}, 3);
  for (int i = 0; i < 2; ++i, world.advance(11s))
    world.call(
        world.owner(), 1, [&](auto&) { return sleep_for(world, 1h); }, [](const auto&) {});
  CHECK(world.logged_errors.at(0).starts_with(
      "calls are queued for actor '1', whose current handler or hook started 11"));
  for (const std::size_t other : {1u, 2u})
    world_fixture::set_member_state(world.machines[0], world.machines[other], member_state::dead);
  world.advance(30s);
  CHECK(world.logged_errors.size() == 2);
  CHECK(world.logged_errors.back().find("cannot reach replica n2, which is running") != std::string::npos);
  CHECK(world.machines[0].stats().health_problem.starts_with("this node cannot reach replica n2"));
  world.cluster = "another";
  world.restart();
  CHECK(world.logged_errors.back().starts_with("the actor store is in use by cluster one"));
}

TEST_CASE("a turn is abandoned after a failed save even if the handler catches the exception") {
  manager_fixture world;
  world.value();
  world.owner().store_failure_rate = 1;
  const auto ignore_save_failure = [](activation& actor) -> task<> {
    try {
      co_await increment(actor);
      co_await actor.commit();
    } catch (...) {
    }
  };
  CHECK(world.run(ignore_save_failure) == "test.Cell '1': the actor store is unavailable");
  CHECK(world.run(increment, 1, world.machines.data()).ends_with(": the actor store is unavailable"));
}

TEST_CASE("a row that has gone back to an earlier version is reported as lost data") {
  manager_fixture world;
  storage::row earlier;
  world.run(increment);
  world.store->load({world.service, "1"}, [&](const auto& loaded) { earlier = loaded.value(); });
  world.run(increment);
  world.store->save({{world.service, "1"}, earlier.version + 1}, [](const auto&) {});
  world.store->save({earlier}, [](const auto&) {});
  CHECK(world.run(increment) != "");
  world.advance(5s);
  CHECK(world.owner().stats().store_rollbacks == 1);
  CHECK(world.value() == 1);
}

TEST_CASE("calls in flight share commits, and none has a response before its commit") {
  manager_fixture world;
  world.value();
  world.owner().store_delay = 5ms;
  std::uint64_t committed = 0, responses = 0;
  world.on_commit = [&](const storage::row& row) {
    if (row.service != world.service) return;
    const auto record = virtual_actors::actor_record::parse(row.bytes);
    committed = detail::decode_trusted<cell::State>(record->state.get()).value;
  };
  std::function<void()> call_again = [&] {
    world.call(world.owner(), 1, increment, [&](const auto&) {
      CHECK(++responses <= committed);
      if (responses <= 2000 - 64) call_again();
    });
  };
  for (int i = 0; i < 64; ++i) call_again();
  world.advance(2s);
  CHECK(world.value() == 2000);
  CHECK(world.owner().stats().saves <= 2000 / 8);
}

TEST_CASE("a failed commit abandons every turn that has seen its changes") {
  manager_fixture world;
  world.value();
  world.owner().store_failure_rate = 1;
  int abandoned = 0;
  for (const auto& turn :
       {world_fixture::work(increment), world_fixture::work([](auto&) { return do_nothing(); }),
        world_fixture::work([](auto&) -> task<> { throw std::runtime_error("no"); })})
    world.call(world.owner(), 1, turn, [&](const auto& outcome) {
      abandoned += outcome_as<virtual_actors::abandoned>(outcome) != nullptr;
    });
  world.advance(100ms);
  CHECK(abandoned == 3);
  CHECK(world.machines[0].stats().live == 0);
}

TEST_CASE("an owner that cannot reach the store serves no calls and reports the cause") {
  manager_fixture world;
  world.value();
  world.machines[0].store_failure_rate = 1;
  world.advance(2s);
  CHECK(world.run([](auto&) { return do_nothing(); }, 1, world.machines.data()) ==
        "cannot confirm ownership of the key: the actor store is unavailable");
  const auto stats = world.machines[0].stats();
  CHECK(stats.health_problem == "the actor store is unavailable");
  CHECK(stats.store_error.ends_with("the store is out of reach"));
  CHECK((stats.store_loads.errors > 0 && stats.store_saves.latency.total_duration > 0s));
  CHECK(stats.store_saves.login_failures + stats.store_loads.login_failures == 0);
}

TEST_CASE("an owner whose login the store rejects reports that, and not an outage") {
  manager_fixture world;
  world.value();
  world.machines[0].store_failure_rate = 1;
  world.machines[0].store_failure = {code::permission_denied, "wrong password"};
  world.advance(5s);
  const auto stats = world.machines[0].stats();
  CHECK(stats.health_problem.starts_with("the login to the actor store fails"));
  CHECK(stats.store_error == "wrong password");
  CHECK(stats.store_loads.login_failures > 0);
  CHECK(std::ranges::count(world.logged_errors, stats.health_problem + ": wrong password") > 0);
}

TEST_CASE("leases are renewed while the eviction of a dead replica hangs in the store") {
  manager_fixture world({}, 3);
  world.advance(10s);
  auto& dying = world.machines[&world.owner() == &world.machines[0] ? 1 : 0];
  world.kill(dying);
  for (auto& machine : world.machines) {
    machine.saves_hang_until = world.now + 1700ms;
    world_fixture::set_member_state(machine, dying, member_state::dead);
  }
  for (int i = 0; i < 40; ++i, world.advance(100ms)) CHECK(world.value() == 0);
  for (std::uint32_t key = 0; key < world_fixture::total_shards; ++key)
    CHECK(world.owners_of(key).size() == 1);
}

TEST_CASE("an actor that fails to activate or requests a restart is recreated without affecting others") {
  manager_fixture world;
  world.value(2);
  world.failing_events = {"+1"};
  CHECK(world.run(increment) == "+1 fails");
  world.failing_events = {};
  CHECK(world.run([](auto&) -> task<> { throw restart_service("confused"); })
            .ends_with("is being restarted: confused"));
  CHECK(world.value(1) + world.value(2) == 0);
  CHECK(world.events == std::vector<std::string>{"+2", "+1", "+1", "+1"});
}

TEST_CASE("a row that is corrupt is not loaded") {
  manager_fixture world;
  for (const auto& bad_row :
       {storage::row{world.service, "2", 1, "no message at all"}, storage::row{world.service, "3", 1, ""}})
    world.store->save({bad_row}, [](const auto&) {});
  CHECK(world.run(increment, 2).starts_with("test.Cell '2': the stored row is corrupt"));
  CHECK(world.run(increment, 3).starts_with("test.Cell '3': the stored row is corrupt"));
}

// --- Deactivation and handoff --------------------------------------------------------------------------

TEST_CASE("an idle actor is deactivated with its timers and is reactivated with its state") {
  manager_fixture world({.idle_timeout = 10500ms});
  world.run([](activation& actor) { return actor.set_timer("tick", {{1s, 1s}}), increment(actor); });
  for (int i = 0; i < 10; ++i) world.value(2), world.advance(3s);
  CHECK(world.event_count("tick") == 10);
  CHECK(world.event_count("-1") == 1);
  CHECK(world.event_count("-2") == 0);
  CHECK(world.value() == 1);
}

TEST_CASE("the least recently used actors are deactivated at the activation or memory limit") {
  for (const bool is_memory_short : {false, true}) {
    manager_fixture world({.max_activations = is_memory_short ? 1000u : 20u});
    const runtime::permit other_uses(world.node_memory,
                                     is_memory_short ? world.node_memory->limit() - 16'000 : 0);
    for (std::uint32_t key = 2; key < 200; ++key) world.value(key), world.value(1);
    world.advance(100ms);
    CHECK((world.owner().stats().live >= 15 && world.owner().stats().live <= 25));
    CHECK(world.event_count("-1") == 0);
  }
}

TEST_CASE("a frequently called actor stays active while thousands of others are deactivated") {
  manager_fixture world({.max_activations = 5000});
  for (std::uint32_t key = 2; key < 12'000; ++key) {
    world.call(
        world.owner(key), key, [](auto&) { return do_nothing(); }, [](const auto&) {});
    if (key % 100 == 2) world.value(1), world.advance(10ms);
  }
  world.advance(1s);
  CHECK(world.event_count("+1") == 1);
  CHECK(world.machines[0].stats().live == 5000);
}

TEST_CASE("a draining owner finishes the current turn and the final save and redirects queued calls") {
  manager_fixture world({}, 2);
  world.saves_on_deactivate = true;
  auto& old_owner = world.owner();
  old_owner.store_delay = 20ms;
  std::uint64_t executed = 0, redirected = 0;
  const auto increment_slowly = [&](activation& actor) -> task<> {
    co_await sleep_for(world, 20ms);
    co_await increment(actor);
  };
  for (int i = 0; i < 100; ++i)
    world.call(old_owner, 1, increment_slowly, [&](const auto& outcome) {
      executed += outcome_as<virtual_actors::done>(outcome) != nullptr;
      redirected += outcome_as<virtual_actors::redirection>(outcome) != nullptr;
    });
  world.drain(old_owner, [] {});
  world.advance(3s);
  CHECK(&world.owner() != &old_owner);
  CHECK(redirected > 0);
  CHECK(executed + redirected == 100);
  CHECK(world.value() == executed + 100);
}

TEST_CASE("an owner finishes draining despite long turns and a slow store") {
  manager_fixture world({}, 2);
  auto& old_owner = world.owner();
  old_owner.store_delay = 30ms;
  for (const std::uint32_t key : {1u, 1 + world_fixture::total_shards}) {
    for (int i = 0; i < 9; ++i)
      world.call(
          old_owner, key, [&](auto&) { return sleep_for(world, 1s); },
          [](const auto& outcome) { CHECK(outcome_as<virtual_actors::abandoned>(outcome) == nullptr); });
    world.advance(500ms);
  }
  world.drain(old_owner, [] {});
  world.advance(4s);
  CHECK(!old_owner.is_running());
}

TEST_CASE("an evicted owner redirects queued calls and its successor sees every acknowledged write") {
  for (duration delay = 0s; delay < 200ms; delay += 20ms) {
    manager_fixture world({}, 2);
    auto &old_owner = world.owner(), &new_owner = world.machines[2 - old_owner.id.value];
    int redirected = 0;
    for (int i = 0; i < 5; ++i)
      world.call(
          old_owner, 1 + world_fixture::total_shards, [&](auto&) { return sleep_for(world, 1min); },
          [&](const auto&) { ++redirected; });
    world.advance(10ms);  // the first call starts
    old_owner.store_delay = delay;
    world_fixture::set_member_state(new_owner, old_owner, member_state::dead);
    std::uint64_t acknowledged = 0;
    for (; world.run(increment, 1, &old_owner).empty(); ++acknowledged)
      world.call(
          new_owner, 1, [](auto&) { return do_nothing(); }, [](const auto&) {});
    world.advance(2s);
    CHECK(world.value() >= acknowledged);
    CHECK(redirected == 4);
  }
}

TEST_CASE("an owner finishes draining while one actor keeps calling another in the same shard") {
  manager_fixture world({}, 2);
  auto& old_owner = world.owner();
  bool is_callee_busy = false;
  SUBCASE("the callee is idle and the calls have no context") {}
  SUBCASE("the callee is always busy and the calls have a context") { is_callee_busy = true; }
  const auto call_neighbor = [&](activation&) -> task<> {
    const auto chain_started = is_callee_busy ? world.now : never;
    co_await sleep_for(world, 100ms);
    for (bool is_done = false; !is_done;)
      is_done = co_await await_callback<bool>([&](auto on_result) {
        world.call(
            old_owner, 1 + world_fixture::total_shards, increment,
            [&world, on_result](const auto& outcome) {
              world.run_after(1ms, [on_result, succeeded = outcome_as<virtual_actors::done>(outcome) !=
                                                           nullptr] { on_result(succeeded); });
            },
            chain_started);
      });
  };
  for (int i = 0; i < 100; ++i, world.advance(50ms)) {
    world.call(old_owner, 1, call_neighbor, [](const auto&) {});
    if (is_callee_busy)
      world.call(
          old_owner, 1 + world_fixture::total_shards, [&](auto&) { return sleep_for(world, 50ms); },
          [](const auto&) {});
    if (i == 80) world.drain(old_owner, [] {});
  }
  CHECK(!old_owner.is_running());
}
