// Tests that nothing outside an actor sees state that is later lost, although turns do not wait for commits.
// To try more random seeds, set TROUPE_SEEDS.
#include <future>
#include <set>
#include <utility>

#include "counting_store.hpp"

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
  task<> upload(context&, troupe::source<Tally> tallies) override {
    while (const auto tally = co_await tallies.next()) seen_.add(*tally);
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

/// What becomes of an owner whose commit is on its way.
enum class owner_fate : std::uint8_t { stays, is_killed, drains };

void check_late_commit(simulation& sim, owner_fate fate, bool has_row, bool arrives_before_read) {
  INFO("fate ", fate, ", has row ", has_row, ", arrives before the read ", arrives_before_read);
  auto& store = count_traffic(sim);
  const puppet_cluster cluster(sim, 2);
  if (has_row) cluster.run("ann", "");
  const std::size_t owner =
      cluster.stub().read("ann").result().wait().replica() == sim[0].self().node ? 0 : 1;
  store.hold_next_commit("ann");
  CHECK(!cluster.stub().run("ann", "send", 0).timeout(300ms).result().wait());
  sim.wait(100ms);
  fate == owner_fate::is_killed ? sim.kill(owner) : store.held.fail();
  if (fate == owner_fate::drains) sim.drain(owner);

  const std::uint64_t effects = arrives_before_read;
  if (!arrives_before_read) CHECK(cluster.count_of("ann") == has_row + effects);
  store.inner->save(store.held.update, [](const auto&) {});
  CHECK(cluster.count_of("ann") == has_row + effects);
  sim.wait(6s);
  CHECK(cluster.count_of("shop") == effects);
  CHECK(cluster.stub().run("ann", "", 0).wait().count == has_row + effects + 1);
}

// Each of these steps reports to the witness once the actor "slow" has responded or changed.

task<> report_from_then(puppet&, context& ctx, std::uint64_t) {
  co_return ctx.client<Puppet>()
      .run("slow", "sleep", 0)
      .then(
          [witnesses = ctx.client<Witness>()](const auto&) { witnesses.see(1, 0).then([](const auto&) {}); });
}

task<> report_from_for_each(puppet&, context& ctx, std::uint64_t) {
  auto tallies = co_await ctx.client<Puppet>().follow("slow", 0);
  ctx.client<Puppet>().run("slow", "sleep", 0).then([](const auto&) {});
  std::move(tallies).for_each(
      [witnesses = ctx.client<Witness>()](const auto&) { witnesses.see(1, 0).then([](const auto&) {}); },
      [](const auto*) {});
}

task<> report_in_upload(puppet&, context& ctx, std::uint64_t) {
  auto upload = co_await ctx.client<Witness>().upload().timeout(5s);
  co_await ctx.client<Puppet>().run("slow", "sleep", 0);
  const Tally tally{.count = 1};
  co_await upload.send(tally);
  co_await upload.finish();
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

TEST_CASE("a commit that arrives after its node gave up is seen by everyone or by no one" *
          doctest::test_suite("slow")) {
  for (const auto fate : {owner_fate::stays, owner_fate::is_killed, owner_fate::drains})
    for (const bool has_row : {false, true})
      for (const bool arrives_before_read : {false, true})
        simulate(1, [&](simulation& sim) { check_late_commit(sim, fate, has_row, arrives_before_read); });
}

TEST_CASE("the calls of callbacks and the items of uploads wait for a commit that has started meanwhile") {
  auto* report = report_from_then;
  SUBCASE("then") {}
  SUBCASE("for_each") { report = report_from_for_each; }
  SUBCASE("upload") { report = report_in_upload; }
  for (const bool is_lost : {false, true})
    simulate(1, [&](simulation& sim) {
      auto& store = count_traffic(sim);
      const puppet_cluster cluster(sim, 1);
      auto& seen = sim.make_fixture<observations>();
      sim.host<witness>(1, &seen);
      cluster.script["sleep"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
        co_await ctx.sleep(200ms);
        self.history_.append({});
      };
      cluster.script["watch"] = [report, has_run = false](puppet& self, context& ctx,
                                                          std::uint64_t) mutable -> task<> {
        if (!std::exchange(has_run, true)) co_await report(self, ctx, 0);
      };
      cluster.stub().watch("ann").then([](const auto&) {});
      sim.wait(100ms);
      store.hold_next_commit("ann");
      cluster.stub().run("ann", "", 0).then([](const auto&) {});
      sim.wait(400ms);
      CHECK(seen.empty());
      is_lost ? store.held.fail() : store.release_held();
      sim.wait(1s);
      CHECK(seen.empty() == is_lost);
    });
}

// A simulation has no threads, so this test runs in real time.
TEST_CASE("the calls of an on_thread job wait for the commits of its actor") {
  observations seen;
  std::promise<void> calling, called;
  std::promise<counting_store::commit> committing;
  puppet_script script;
  script["job"] = [&](puppet&, context& ctx, std::uint64_t) -> task<> {
    const auto report = [&, witnesses = ctx.client<Witness>()] {
      witnesses.see(1, 0).timeout(30s).then([&](const auto&) { called.set_value(); });
      calling.set_value();
    };
    co_await troupe::on_thread(report);
  };
  troupe::testing::cluster nodes;
  auto& store = count_traffic(nodes);
  store.intercept = [&committing](const auto& next) { return committing.set_value(next), true; };
  nodes.host<witness>(1, &seen);
  const auto puppets = nodes.host<puppet>(1, &script, troupe::testing::node_name);
  puppets.run("ann", "", 0).then([](const auto&) {});
  store.held = committing.get_future().get();
  puppets.query("ann", "job", 0).then([](const auto&) {});
  REQUIRE(calling.get_future().wait_for(10s) == std::future_status::ready);
  const auto response = called.get_future();
  CHECK(response.wait_for(200ms) == std::future_status::timeout);
  store.release_held();
  CHECK(response.wait_for(10s) == std::future_status::ready);
}

TEST_CASE("the error and the log name the store if a call times out during a slow commit") {
  for (const troupe::duration timeout : {300ms, 2000ms, 15'000ms})
    simulate(2, [&](simulation& sim) {
      auto& store = count_traffic(sim);
      const puppet_cluster cluster(sim, 1);
      store.hold_next_commit("ann");
      const auto reply = cluster.stub().run("ann", "", 0).timeout(timeout).result().wait();
      const auto& message = reply.error().message;
      sim.check(message.find("the actor store did not commit") != std::string::npos,
                "the store is named in: " + message);
      sim.wait(1s);
      store.release_held();
      CHECK(cluster.count_of("ann") == 1);
      CHECK(cluster.has_logged("because the actor store took"));
    });
}

TEST_CASE("the error names the store if it hangs before a handler has finished") {
  for (const std::string step : {"load", "get", "commit"})
    simulate(1, [&](simulation& sim) {
      CAPTURE(step);
      const puppet_cluster cluster(sim, 1);
      cluster.script["get"] = [](puppet& self, context&, std::uint64_t) -> task<> {
        (void)co_await self.items_.get(1);
      };
      cluster.script["commit"] = [](puppet& self, context&, std::uint64_t) { return self.state_.commit(); };
      if (step != "load") cluster.run("ann", "");
      sim.impair_whole_store({.delay = 20s});
      const auto reply = cluster.stub().run("ann", step, 0).timeout(3s).result().wait();
      sim.check(reply.error().message.find(" store") != std::string::npos, reply.error().explain());
      sim.impair_whole_store({});
      sim.wait(45s);
      sim.impair_whole_store({.delay = 100ms});
      const auto recovered = cluster.stub().run("ann", step, 0).wait();
      CHECK(cluster.count_of("ann") == recovered.count);
    });
}

TEST_CASE("the first page of pending items reaches past an actor's stored results") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["remind"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      self.set_reminder("early", {.delay = 10min});
      co_return self.set_reminder("late", {.delay = 24h});
    };
    cluster.run("ann", "remind");
    for (int i = 0; i < 260; ++i)
      (void)cluster.stub().run("ann", "", 0).metadata("idempotency-key", std::to_string(i)).wait();
    const auto listed = sim.client<troupe::admin::ActorAdmin>()
                            .listPending("popular.Puppet", "ann", false, false, capnp::Data::Reader())
                            .wait();
    CHECK(listed->getItems().size() == 2);
  });
}

TEST_CASE("a pause of the node does not interrupt a commit") {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 1);
    store.hold_next_commit("ann");
    cluster.stub().run("ann", "", 0).then([](const auto&) {});
    sim.wait(100ms);
    sim.freeze(0), sim.wait(3s), sim.thaw(0), sim.wait(2s);
    store.release_held();
    CHECK(cluster.count_of("ann") == 1);
    CHECK(store.commits == 1);
  });
}

TEST_CASE("a call that waits for a commit of its caller ends at its timeout, and is never sent") {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 1);
    auto& failure = sim.make_fixture<troupe::call_error>();
    cluster.script["call"] = [&failure](puppet&, context& ctx, std::uint64_t) -> task<> {
      const auto reply = co_await ctx.client<Puppet>().run(ctx, "bob", "", 0).timeout(100ms).result();
      failure = reply.error();
    };
    store.hold_next_commit("ann");
    for (const auto* const step : {"", "call"}) {
      cluster.stub().run("ann", step, 0).then([](const auto&) {});
      sim.wait(200ms);
    }
    CHECK(failure.code == troupe::code::deadline_exceeded);
    CHECK(failure.message.find("actor store") != std::string::npos);
    store.release_held();
    sim.wait(1s);
    CHECK(cluster.count_of("bob") == 0);
  });
}

TEST_CASE("a node whose clock is an hour ahead remembers completed calls, and fires no reminder early") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1, {.actors = {.idempotency_window = 10min}});
    cluster.script["pay"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      co_return self.set_reminder("ship", {.delay = 100s}, "send");
    };
    const auto pay = [&] {
      return cluster.stub().run("ann", "pay", 0).metadata("idempotency-key", "7").wait();
    };
    pay();
    sim.skew_clock(0, 1h);
    sim.wait(99s);
    CHECK(pay().count == 1);
    CHECK(cluster.count_of("shop") == 0);
    sim.wait(2s);
    CHECK(cluster.count_of("shop") == 1);
  });
}

}  // namespace popular
