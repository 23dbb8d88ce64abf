// Tests handoffs whose `on_deactivate` hooks call other actors, on whole nodes in a deterministic simulation.
// To try more random seeds, set TROUPE_SEEDS.
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include <troupe/actor_key.hpp>
#include <troupe/testing/virtual_actors.hpp>

#include "components/virtual_actors/cell.hpp"
#include "router/calls/shard_placement.hpp"

namespace handoff {

using namespace troupe;
using testing::simulation;

constexpr int family_count = 300;
constexpr std::int64_t generation_gap = 1'000'000, first_root = 3 * generation_gap;

/// Returns a key of the next generation. If `key` is even, its parent is in the same shard.
std::int64_t parent_of(std::int64_t key) {
  auto parent = key + generation_gap;
  while (key % 2 == 0 && sharding::shard_of(affinity_of(parent)) != sharding::shard_of(affinity_of(key)))
    ++parent;
  return parent;
}

struct hook_counts {
  int started = 0, succeeded = 0;
};

/// Reads and writes its parent from `on_deactivate`. Keys from `first_root` on have no parent.
class child_cell final : public test::cell {
 public:
  explicit child_cell(hook_counts* counts) : counts_(*counts) {}

  task<> on_deactivate(context& ctx) override {
    if (key() >= first_root) co_return;
    ++counts_.started;
    const auto parents = ctx.client<cells::Cell>();
    const auto before = co_await parents.get(ctx, parent_of(key())).result();
    const auto written = co_await parents.set(ctx, parent_of(key()), before.value().value + 1).result();
    counts_.succeeded += written ? 1 : 0;
  }

 private:
  hook_counts& counts_;
};

/// Keeps calling unrelated keys for 8 s, and checks that no call waits for long.
void call_unrelated_keys(simulation& sim, const client<cells::Cell>& cell_client) {
  const auto end = sim.now() + 8s;
  sim.run(20, [&](std::size_t) -> task<> {
    while (sim.now() < end) {
      const auto reply =
          co_await cell_client.set(2 * first_root + sim.random.below(1000), 1).timeout(1500ms).result();
      sim.check(reply, "an unrelated call succeeds, but: " + (reply ? "" : reply.error().explain()));
      co_await troupe::sleep(100ms);
    }
  });
}

TEST_CASE("handoff: calls from on_deactivate are not lost and do not delay other keys" *
          doctest::test_suite("slow")) {
  for (const std::uint32_t instances : {1u, 3u}) {
    CAPTURE(instances);
    const auto outcome = testing::simulate(1, [instances](simulation& sim) {
      auto& counts = sim.make_fixture<hook_counts>();
      const auto setup = [instances, store = store_of(sim), &counts](node& host_node) {
        host_virtual<child_cell>(host_node, {.instances = instances}, store, &counts);
      };
      sim.add("old", 2, setup);
      sim.wait(7s);
      sim.impair_whole_store({.delay = 5ms});
      const auto cell_client = sim.client<cells::Cell>();
      sim.run(family_count, [&](std::size_t family) -> task<> {
        for (auto key = static_cast<std::int64_t>(family); key < first_root; key = parent_of(key))
          sim.check(co_await cell_client.set(key, 1).result(), "an actor is activated");
      });
      sim.add("new", 1, setup);  // both old nodes hand off at the same time
      call_unrelated_keys(sim, cell_client);
      const auto drain_started = sim.now();
      sim.drain(0);
      sim.check(sim.now() - drain_started < 4s, "the shutdown does not wait for a timeout");
      sim.check(counts.started > family_count && counts.succeeded == counts.started, "all hooks finish");
    });
    CHECK_MESSAGE(outcome, outcome);
  }
}

}  // namespace handoff
