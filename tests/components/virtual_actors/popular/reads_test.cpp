// Tests how the turns of `readOnly` methods overlap and end, in virtual time.
#include <algorithm>
#include <coroutine>

#include "puppet.hpp"

namespace popular {

namespace {

struct running_turns {
  int reads = 0, writes = 0, max_reads = 0;
};

/// An actor whose steps "slow read" and "slow write" take `number` ms, and check that a write runs alone.
/// A read of 0 ms never finishes, and ignores its cancellation.
struct read_cluster : puppet_cluster {
  explicit read_cluster(simulation& owner, std::size_t nodes = 1) : puppet_cluster(owner, nodes) {
    script["slow read"] = [&turns = running](puppet&, context&, std::uint64_t millis) -> task<> {
      CHECK(turns.writes == 0);
      turns.max_reads = std::max(turns.max_reads, ++turns.reads);
      KJ_DEFER(--turns.reads);
      if (millis == 0) co_await std::suspend_always();
      co_await troupe::sleep(std::chrono::milliseconds(millis));
    };
    script["slow write"] = [&turns = running](puppet&, context&, std::uint64_t millis) -> task<> {
      CHECK(turns.reads + turns.writes++ == 0);
      KJ_DEFER(--turns.writes);
      co_await troupe::sleep(std::chrono::milliseconds(millis));
    };
    run("hot", "");
  }

  auto read(std::uint64_t millis) const { return stub().query("hot", "slow read", millis); }
  auto write(std::uint64_t millis) const { return stub().run("hot", "slow write", millis); }
  /// Sends `call` and lets it reach the actor. Destroying the result cancels the call.
  troupe::pending_call start(auto call) const {
    auto pending = std::move(call).start([](const auto&) {});
    sim.wait(50ms);
    return pending;
  }

  running_turns& running = sim.make_fixture<running_turns>();
};

}  // namespace

TEST_CASE("a read that hangs ends at its deadline or when it is cancelled") {
  simulate(2, [](simulation& sim) {
    const read_cluster cluster(sim);
    CHECK(cluster.read(0).timeout(1s).result().wait().error().code == troupe::code::deadline_exceeded);
    cluster.write(1).timeout(200ms).wait();
    {
      const auto cancelled = cluster.start(cluster.read(0));
      CHECK(cluster.running.reads == 1);
    }
    cluster.write(1).timeout(200ms).wait();
  });
}

TEST_CASE("a slow read does not block other reads, even if a write is waiting") {
  simulate(2, [](simulation& sim) {
    const read_cluster cluster(sim);
    const auto slow = cluster.start(cluster.read(5000));
    cluster.read(10).timeout(200ms).wait();
    const auto waiting = cluster.start(cluster.write(1));
    CHECK(cluster.stub().read("hot").timeout(200ms).wait().count == 1);
    sim.wait(5s);
    CHECK(cluster.count_of("hot") == 2);
  });
}

TEST_CASE("reads that are queued behind a write or an activation run together") {
  simulate(2, [](simulation& sim) {
    const read_cluster cluster(sim);
    const auto first = cluster.start(cluster.write(500));
    sim.impair_whole_store({.delay = 50ms});
    for (const auto* const key : {"hot", "inactive"}) {
      sim.run(5, [&](std::size_t) -> task<> { co_await cluster.stub().query(key, "slow read", 1000); });
      CHECK(std::exchange(cluster.running.max_reads, 0) == 5);
    }
  });
}

TEST_CASE("overlapping reads neither starve a write nor overlap with it" * doctest::test_suite("slow")) {
  simulate(10, [](simulation& sim) {
    const read_cluster cluster(sim);
    const auto end = sim.now() + 10s;
    sim.run(10, [&](std::size_t user) -> task<> {
      while (sim.now() < end) {
        if (user < 2)
          co_await cluster.write(10).timeout(1s);
        else if (user < 4)
          (void)co_await cluster.read(0).timeout(100ms).result();
        else
          co_await cluster.read(1 + sim.random.below(100)).timeout(1s);
        co_await troupe::sleep(sim.random.below(user < 2 ? 500 : 10) * 1ms);
      }
    });
    CHECK(cluster.running.max_reads >= 6);
  });
}

TEST_CASE("overlapping reads finish before a handoff") {
  simulate(2, [](simulation& sim) {
    const read_cluster cluster(sim, 2);
    const auto owner = cluster.read(1).result().wait().replica();
    int succeeded = 0;
    for (int i = 0; i < 5; ++i, sim.wait(100ms))
      cluster.read(1000).then([&](const auto& reply) { succeeded += static_cast<bool>(reply); });
    sim.drain(sim[0].self().node == owner ? 0 : 1);
    CHECK(cluster.write(1).timeout(1s).wait().count == 2);
    CHECK(succeeded == 5);
  });
}

TEST_CASE("an actor_ref from a context passes on the deadline and the user") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["relay"] = [](puppet&, context& ctx, std::uint64_t) -> task<> {
      co_await ctx.actor<Puppet>("second").query("check", 0);
    };
    cluster.script["check"] = [&sim](puppet&, context& ctx, std::uint64_t) -> task<> {
      co_return sim.check(ctx.remaining() <= 2s && ctx.user() && ctx.user()->subject() == "ann",
                          "both arrive");
    };
    sim.actor<Puppet>("first").query("relay", 0).timeout(2s).as_user(troupe::end_user("ann")).wait();
  });
}

}  // namespace popular
