// Tests a service with four instances per machine, in virtual time. Instance `key % 4` runs the actor `key`.
#include <doctest/doctest.h>

#include "manager_fixture.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

constexpr std::size_t instance_count = 4;

}  // namespace

TEST_CASE("a shard is not handed off until its instance has deactivated its actors") {
  manager_fixture world({}, 2, instance_count);
  world.saves_on_deactivate = true;
  world.run(increment);
  auto &old_owner = world.owner(), &new_owner = world.machines[2 - old_owner.id.value];
  old_owner.instances[1].frozen_until = world.now + 5s;
  world.drain(old_owner, [] {});
  world.advance(4s);
  CHECK(world.run(increment, 1, &new_owner).starts_with("moved"));
  for (const std::uint32_t key : {0u, 2u, 3u}) CHECK(&world.owner(key) == &new_owner);
  world.advance(2s);
  CHECK(!old_owner.is_running());
  CHECK(world.value() == 101);
}

TEST_CASE("an instance that restarts does not serve a shard that it has given up") {
  manager_fixture world({}, 2, instance_count);
  world.run(increment);
  auto& old_owner = world.owner();
  world.deactivation_delay = [&] { return sleep_for(world, 100ms); };
  world.drain(old_owner, [] {});
  while (world.event_count("-1") == 0) world.advance(1ms);
  world.advance(50ms);  // the coordinator reopens the shard, because the hook is slow
  old_owner.instances[0].frozen_until = world.now + 200ms;
  world.advance(100ms);
  manager_fixture::kill_instance(old_owner, 1);
  world.start_instance(old_owner, 1);
  CHECK(world.owners_of(1).empty());
  world.advance(2s);
  CHECK(world.value() == 1);
}

TEST_CASE("the restart of an instance affects other instances only if it runs the coordinator") {
  for (const std::uint32_t restarted : {0u, 1u}) {
    manager_fixture world({.max_activations = 4}, 1, instance_count);
    auto& machine = world.machines[0];
    for (std::uint32_t key = 0; key < 4; ++key) world.run(increment, key);
    world.advance(100ms);
    manager_fixture::kill_instance(machine, restarted);
    CHECK(world.value(2) == 1);
    world.start_instance(machine, restarted);
    world.advance(2s);
    for (std::uint32_t key = 0; key < 4; ++key) CHECK(world.value(key) == 1);
    CHECK(world.event_count("+2") == (restarted == 0 ? 2 : 1));
    world.advance(100ms);
    CHECK(machine.stats().live == 4);
    CHECK(machine.stats().saves == (restarted == 0 ? 8 : 4));  // a new coordinator fences late commits
  }
}

TEST_CASE("the other instances stop serving while the coordinator is stuck") {
  manager_fixture world({}, 1, instance_count);
  world.run(increment);
  world.machines[0].instances[0].frozen_until = world.now + 5s;
  world.advance(3s);
  CHECK(world.run(increment, 1, world.machines.data()).ends_with("could not renew its lease with the store"));
  world.advance(3s);
  CHECK(world.value() == 1);
}

TEST_CASE("lost data that one instance finds makes all instances drop their actors") {
  manager_fixture world({}, 1, instance_count);
  storage::row earlier;
  world.value(2);
  world.run(increment);
  world.store->load({world.service, "1"}, [&](const auto& loaded) { earlier = loaded.value(); });
  world.run(increment);
  world.store->save({{world.service, "1"}, earlier.version + 1}, [](const auto&) {});
  world.store->save({earlier}, [](const auto&) {});
  CHECK(world.run(increment) != "");
  world.advance(5s);
  CHECK(world.owner().stats().store_rollbacks == 1);
  CHECK(world.owner().stats().live == 0);
  CHECK(world.value() == 1);
}

TEST_CASE("the activation and memory limits apply to all instances together") {
  for (const bool is_memory_short : {false, true}) {
    manager_fixture world({.max_activations = is_memory_short ? 1000u : 20u}, 1, instance_count);
    const runtime::permit other_uses(world.node_memory,
                                     is_memory_short ? world.node_memory->limit() - 16'000 : 0);
    for (const std::uint32_t step : {4u, 1u}) {  // the keys of one instance, and then those of all
      for (std::uint32_t key = 0; key < 400; key += step) world.value(key);
      world.advance(100ms);
      CHECK(world.owner().stats().live >= 15);
      CHECK(world.owner().stats().live <= 20);
    }
  }
}

TEST_CASE("each reminder fires once after a restart with a different number of instances") {
  manager_fixture world({}, 1, instance_count);
  for (std::uint32_t key = 0; key < 20; ++key) world.set_reminder("wake", {{.delay = 5s}}, key);
  world.instance_count = 3;
  world.restart();
  world.advance(10s);
  CHECK(world.event_count("wake") == 20);
  CHECK(world.owner().stats().reminders == 20);
  CHECK(world.owner().stats().shards == world_fixture::total_shards);
}
