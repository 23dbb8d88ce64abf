// Tests that work that crashes nodes is quarantined, and that kills and restarts harm no other work. To try
// more random seeds, set TROUPE_SEEDS.
#include "api/running_call.hpp"
#include "puppet.hpp"

namespace popular {

namespace {

/// Whether a dying node names its running work, as after SIGSEGV, or not, as after an out-of-memory kill.
enum class death : bool { silent, reported };

/// The step "crash" marks its node for `count_crashes`. The step "start" gives `number` actors a message and
/// as many others a reminder, which run the step "slow".
struct crash_cluster : puppet_cluster {
  crash_cluster(simulation& owner, std::size_t nodes, death kind = death::silent,
                const troupe::service_config& config = {})
      : puppet_cluster(owner, nodes, config) {
    script["crash"] = [&name = victim, kind](puppet& self, context&, std::uint64_t) -> task<> {
      const auto die = [&name, host = self.host] { name = host; };
      kind == death::reported ? troupe::running_crash_recorder()(die) : die();
      co_await std::suspend_always();
    };
    script["slow"] = [&name = busy_node, &time = slow_time](puppet& self, context& ctx,
                                                            std::uint64_t) -> task<> {
      name = self.host;
      co_await ctx.sleep(time);
      self.send_message(ctx.client<Puppet>().run("finished", "", 0));
    };
    script["remind"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      co_return self.set_reminder("work", {.delay = 1ms}, "slow");
    };
    script["start"] = [](puppet& self, context& ctx, std::uint64_t count) -> task<> {
      for (; count > 0; --count)
        for (const std::string step : {"slow", "remind"})
          self.send_message(ctx.client<Puppet>().run(step + std::to_string(count), step, 0).timeout(1min));
      co_return;
    };
    script["send poison"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
      for (const auto* const step : {"", "crash", ""})
        self.send_message(ctx.client<Puppet>().run("shop", step, 0));
      co_return;
    };
    script["set poison"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      co_return self.set_reminder("poison", {.delay = 1s}, "crash");
    };
  }

  /// Kills and restarts each node that runs "crash", until none has done so for a while.
  int count_crashes() const {
    int crashes = 0;
    for (; crashes < 20 && sim.eventually([&] { return !victim.empty(); }, 30s); ++crashes) {
      const auto index = index_of(std::exchange(victim, ""));
      sim.kill(index), sim.restart(index);
    }
    return crashes;
  }

  /// Waits until a node has been running "slow" for a second, and returns its index.
  std::size_t await_busy_node() const {
    sim.check(sim.eventually([&] { return !busy_node.empty(); }, 30s), "the slow work starts again");
    sim.wait(1s);
    return index_of(std::exchange(busy_node, ""));
  }

  /// Sends `call`, and keeps its error in `last_error`.
  void start(auto call) const {
    last_error.clear();
    std::move(call).timeout(60s).then([&message = last_error](const auto& reply) {
      if (!reply) message = reply.error().message;
    });
  }
  void check_quarantined() const {
    sim.check(last_error.find("nodes crashed while they ran it") != std::string::npos,
              "the error names the cause: " + last_error);
    sim.check(has_logged("; it is quarantined"), "the quarantine is logged");
  }

  std::string& victim = sim.make_fixture<std::string>();
  std::string& busy_node = sim.make_fixture<std::string>();
  std::string& last_error = sim.make_fixture<std::string>();
  troupe::duration& slow_time = sim.make_fixture<troupe::duration>(3s);
};

/// The router gives up a call after three lost attempts, so the caller then has to repeat it.
void call_slow(const troupe::client<Puppet>& puppets, const std::string& key, bool may_repeat) {
  puppets.run(key, "slow", 0).metadata("idempotency-key", "1").timeout(90s).then([=](const auto& reply) {
    if (!reply && may_repeat && reply.error().code == troupe::code::unavailable)
      return call_slow(puppets, key, false);
    if (!reply) FAIL_CHECK(reply.error().explain());
  });
}

}  // namespace

TEST_CASE("repeated kills neither give up nor serialize slow reminders, messages and calls" *
          doctest::test_suite("slow")) {
  constexpr std::uint64_t count = 50;
  for (const std::size_t nodes : {1u, 3u})
    for (const int kills : {2, 3, 4})
      simulate(1, [&](simulation& sim) {
        INFO(kills, " kills among ", nodes, " nodes");
        const crash_cluster cluster(sim, nodes, death::silent, {.actors = {.max_attempts = 1}});
        cluster.run("ann", "start", count);
        for (std::uint64_t i = 0; i < count; ++i) call_slow(cluster.stub(), std::to_string(i), kills > 2);
        for (int i = 0; i < kills; ++i) {
          const auto index = cluster.await_busy_node();
          sim.kill(index), sim.restart(index);
        }
        sim.wait(kills == 2 ? 10s : 30s);
        CHECK(cluster.count_of("finished") == 3 * count);
        CHECK(!cluster.has_logged("quarantined"));
      });
}

TEST_CASE("work that outlasts drain_timeout in many graceful restarts is never a suspect or a dead letter" *
          doctest::test_suite("slow")) {
  for (const std::size_t nodes : {1u, 2u})
    simulate(1, [&](simulation& sim) {
      sim.options.drain_timeout = 2s;
      const crash_cluster cluster(sim, nodes, death::silent, {.actors = {.max_attempts = 1}});
      cluster.slow_time = 50s;
      cluster.run("ann", "start", 1);
      for (int i = 0; i < 7; ++i) sim.restart(cluster.await_busy_node());
      sim.wait(1min);
      sim.check(cluster.count_of("finished") == 2 && cluster.count_dead_letters() == 0, "both finish");
      sim.check(!cluster.has_logged("a node that died"), "neither is suspected");
    });
}

TEST_CASE("neither crashes that name other work nor pauses count against long work" *
          doctest::test_suite("slow")) {
  for (const bool is_paused : {false, true})
    simulate(1, [&](simulation& sim) {
      CAPTURE(is_paused);
      const crash_cluster cluster(sim, is_paused ? 2 : 1, death::reported);
      cluster.slow_time = 55s;
      cluster.run("ann", "remind");
      for (int i = 0; i < 7; ++i) {
        const auto index = cluster.await_busy_node();
        if (is_paused && i == 0) {
          sim.kill(index), sim.restart(index);
        } else if (is_paused) {
          sim.freeze(index), sim.wait(20s), sim.thaw(index), sim.wait(10s);
        } else {
          cluster.stub().run(std::to_string(i), "crash", 0).timeout(100ms).then([](const auto&) {});
          CHECK(cluster.count_crashes() == 1);
        }
      }
      sim.wait(1min);
      CHECK(cluster.count_of("finished") == 1);
      CHECK(!cluster.has_logged("a node that died"));
    });
}

TEST_CASE("a periodic reminder whose callback crashes nodes becomes a dead letter") {
  simulate(1, [](simulation& sim) {
    const crash_cluster cluster(sim, 1);
    cluster.script["repeat"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      co_return self.set_reminder("poll", {.delay = 1s, .period = 10s}, "poll");
    };
    cluster.script["poll"] = [&name = cluster.victim](puppet& self, context& ctx, std::uint64_t) -> task<> {
      co_return ctx.client<Puppet>().run("other", "", 0).then([&name, host = self.host](const auto&) {
        troupe::running_crash_recorder()([&name, host] { name = host; });
      });
    };
    cluster.run("ann", "repeat");
    CHECK(cluster.count_crashes() == 2);
    CHECK(cluster.count_dead_letters() == 1);
  });
}

TEST_CASE("reminders and messages are not delayed if their actors exceed max_activations") {
  simulate(1, [](simulation& sim) {
    const crash_cluster cluster(sim, 1, death::silent, {.actors = {.max_activations = 10}});
    cluster.run("ann", "start", 300);
    sim.wait(10s);
    CHECK(cluster.count_of("finished") == 600);
  });
}

TEST_CASE("a call, stream or hook that is named in two crashes is quarantined" *
          doctest::test_suite("slow")) {
  for (const std::string step : {"write", "read", "watch", "activate"})
    simulate(1, [&](simulation& sim) {
      CAPTURE(step);
      const crash_cluster cluster(sim, 2, death::reported);
      cluster.script[step] = cluster.script["crash"];
      const auto shop = sim.actor<Puppet>("shop");
      for (const int expected : {2, 0}) {
        if (step == "watch")
          cluster.start(shop.watch());
        else
          cluster.start(step == "read" ? shop.read() : shop.run(step, 0));
        CHECK(cluster.count_crashes() == expected);
        cluster.check_quarantined();
      }
      if (step != "activate") cluster.run("shop", "");
    });
}

TEST_CASE("a message or reminder that is named in two crashes becomes a dead letter, and no other does" *
          doctest::test_suite("slow")) {
  for (const bool is_message : {false, true})
    simulate(2, [&](simulation& sim) {
      const crash_cluster cluster(sim, 3, death::reported);
      cluster.run("ann", "start", 10);
      cluster.run("ann", is_message ? "send poison" : "set poison");
      CHECK(cluster.count_crashes() == 2);
      sim.check(cluster.has_logged("has crashed its node; it is quarantined"), "it is logged");
      CHECK(cluster.count_dead_letters() == 1);
      CHECK(cluster.count_of("finished") == 20);
      CHECK(cluster.count_of("shop") == (is_message ? 2 : 0));
    });
}

TEST_CASE("a quarantined call runs again after ten minutes, and so does a message if attempts are unlimited" *
          doctest::test_suite("slow")) {
  simulate(1, [](simulation& sim) {
    const crash_cluster cluster(sim, 1, death::reported, {.actors = {.max_attempts = 0}});
    cluster.run("ann", "send poison");
    CHECK(cluster.count_crashes() == 2);
    cluster.start(cluster.stub().run("bob", "crash", 0));
    CHECK(cluster.count_crashes() == 2);
    cluster.script.erase("crash");
    sim.wait(10min);
    cluster.run("bob", "crash");
    CHECK(cluster.count_of("shop") == 3);
  });
}

TEST_CASE("a message that crashes nodes without a report becomes a dead letter after five deaths" *
          doctest::test_suite("slow")) {
  simulate(4, [](simulation& sim) {
    const crash_cluster cluster(sim, 3);
    cluster.run("ann", "send poison");
    sim.check(cluster.count_crashes() == 5, "five nodes die");
    sim.check(cluster.has_logged("possibly for lack of memory; it is quarantined"), "it is logged");
    sim.check(cluster.count_dead_letters() == 1 && cluster.count_of("shop") == 2,
              "the other messages arrive");
  });
}

TEST_CASE("work that crashes nodes without a report is singled out, and no other is given up" *
          doctest::test_suite("slow")) {
  for (const auto* const step : {"send poison", "set poison"})
    for (const std::size_t nodes : {1u, 3u})
      simulate(2, [&](simulation& sim) {
        const crash_cluster cluster(sim, nodes);
        cluster.run("ann", "start", 10);
        cluster.run("ann", step);
        CHECK(cluster.count_crashes() <= 5 + 3);  // it may run among 10, 5 and 2 suspects before it is alone
        sim.check(cluster.count_dead_letters() == 1, "it is a dead letter");
        sim.check(cluster.count_of("finished") == 20, "the others finish");
      });
}

TEST_CASE("a call that crashes nodes without a report is quarantined after five deaths if it is repeated" *
          doctest::test_suite("slow")) {
  for (const std::string step : {"write", "read"})
    simulate(2, [&](simulation& sim) {
      CAPTURE(step);
      const crash_cluster cluster(sim, 3);
      cluster.script[step] = cluster.script["crash"];
      const auto shop = sim.actor<Puppet>("shop");
      for (const int expected : {3, 2, 0}) {
        cluster.start(step == "read" ? shop.read() : shop.run(step, 0));
        CHECK(cluster.count_crashes() == expected);
      }
      cluster.check_quarantined();
      cluster.run("shop", "");
    });
}

TEST_CASE(
    "a call that crashes nodes without a report is quarantined even if it times out before each retry") {
  simulate(1, [](simulation& sim) {
    const crash_cluster cluster(sim, 1);
    int crashes = 0;
    for (int i = 0; i < 9; ++i, sim.wait(10s)) {
      cluster.last_error =
          cluster.stub().run("shop", "crash", 0).timeout(100ms).result().wait().error().message;
      if (std::exchange(cluster.victim, "").empty()) continue;
      ++crashes;
      sim.kill(0), sim.restart(0);
    }
    CHECK(crashes == 5);
    cluster.check_quarantined();
  });
}

}  // namespace popular
