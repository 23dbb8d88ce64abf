// Tests that nothing outside an actor sees state that is later lost, although turns do not wait for commits.
// To try more random seeds, set TROUPE_SEEDS.
#include <set>
#include <utility>

#include "puppet.hpp"

namespace popular {

namespace {

/// The states that were seen, as pairs of a count and the unique number of the attempt that reached it.
struct observations : std::set<std::pair<std::uint64_t, std::uint64_t>> {
  void add(const Tally& tally) { emplace(tally.count, tally.last_number); }
};

class witness final : public WitnessService {
 public:
  explicit witness(observations* seen) : seen_(*seen) {}
  task<> see(context&, std::uint64_t count, std::uint64_t last_number) override {
    seen_.emplace(count, last_number);
    co_return;
  }

 private:
  observations& seen_;
};

task<> report_without_context(troupe::client<Witness> witnesses, Tally previous) {
  co_await troupe::sleep(1ms);
  witnesses.see(previous.count, previous.last_number).then([](const auto&) {});
}

/// Records the new state in the history, and shows the previous one to the witness in one of three ways.
task<> append_and_report(puppet& self, context& ctx, std::uint64_t number) {
  self.history_.append(self.state_->tally);
  const auto finished = self.state_.snapshot();
  const auto& previous = finished->tally;
  const auto witnesses = ctx.client<Witness>();
  if (number % 8 == 0) (void)co_await witnesses.see(ctx, previous.count, previous.last_number).result();
  if (number % 8 == 1) witnesses.see(previous.count, previous.last_number).then([](const auto&) {});
  if (number % 8 == 2) co_await troupe::uninterruptible(report_without_context(witnesses, previous));
}

task<> observe(const puppet_cluster& cluster, observations& seen, std::size_t user, const int& writers) {
  const auto puppets = cluster.stub();
  for (; writers > 0; co_await troupe::sleep(150ms)) {
    if (user == 0) {
      const auto reply = co_await puppets.read("hot").result();
      if (reply) seen.add(*reply);
    } else if (user == 1) {
      const auto reply = co_await puppets.peek("hot").result();
      if (reply) seen.add(*reply);
    } else {
      try {
        auto tallies = co_await puppets.watch("hot").result();
        if (tallies) seen.add(*tallies);
        for (int i = 0; tallies && i < 10; ++i) {
          const auto tally = co_await troupe::with_timeout(1s, tallies.next()).result();
          if (!tally || !*tally) break;
          seen.add(**tally);
        }
      } catch (const troupe::call_failed&) {  // the stream cannot be resumed
      }
    }
  }
}

task<> write(const puppet_cluster& cluster, observations& seen, std::size_t user, int& writers) {
  const auto puppets = cluster.stub();
  for (std::uint64_t i = 0; i < 40; ++i, co_await troupe::sleep(100ms)) {
    const auto reply = co_await puppets.run("hot", "append", 1000 * user + i + user).result();
    if (reply) seen.add(*reply);
  }
  --writers;
}

}  // namespace

TEST_CASE("no response, stream item or outgoing call shows state that is later lost" *
          doctest::test_suite("slow")) {
  using troupe::testing::fault;
  simulate(10, [](simulation& sim) {
    const puppet_cluster cluster(sim, 2);
    auto& seen = sim.make_fixture<observations>();
    auto& durable = sim.make_fixture<observations>();
    sim.host<witness>(1, &seen);
    cluster.script["append"] = append_and_report;
    cluster.script["collect"] = [&durable](puppet& self, context&, std::uint64_t) -> task<> {
      const auto items = co_await self.history_.read(0, 1000);
      for (const auto& item : items) durable.add(item.value);
    };
    constexpr int observers = 3;
    int writers = 6;
    sim.impair_whole_store({.delay = 30ms});
    sim.start_faults({.kinds = {fault::kill, fault::freeze, fault::store_lost_reply, fault::store_lost_reply,
                                fault::store_delay, fault::store_cut, fault::store_outage},
                      .nodes = {0, 1},
                      .mean_interval = 700ms,
                      .max_duration = 3s});
    sim.run(observers + 6, [&](std::size_t user) {
      return user < observers ? observe(cluster, seen, user, writers) : write(cluster, seen, user, writers);
    });
    sim.stop_faults();
    sim.wait(3s);  // for commits that arrive late
    cluster.run("hot", "collect");
    seen.erase({0, 0});
    sim.check(seen.size() >= 100, "most calls succeed");
    sim.check(std::ranges::includes(durable, seen), "every state that was seen is in the actor's history");
    std::set<std::uint64_t> numbers;
    for (const auto& [count, number] : durable)
      sim.check(numbers.insert(number).second, "no call takes effect twice");
  });
}

TEST_CASE("an actor serves calls again after a commit has failed between two turns") {
  simulate(3, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["step"] = [&sim](puppet& self, context&, std::uint64_t number) -> task<> {
      if (number == 0) {
        co_await troupe::sleep(50ms);  // the other calls queue up
        sim.impair_whole_store({.delay = 60ms, .is_down = true});
      } else {
        sim.impair_whole_store({.delay = 40ms});
        (void)co_await self.items_.get(number);
      }
    };
    cluster.run("hot", "");
    for (std::uint64_t i = 0; i < 3; ++i, sim.wait(10ms))
      cluster.stub().run("hot", "step", i).timeout(1s).then([](const auto&) {});
    // The second turn's read and the first turn's commit both end during the pause.
    sim.wait(40ms);
    sim.freeze(0);
    sim.wait(100ms);
    sim.thaw(0);
    sim.wait(2s);
    sim.impair_whole_store({});
    cluster.run("hot", "");
  });
}

}  // namespace popular
