// Tests that an ordinary mistake in a turn fails that turn, and leaves the actor's data unchanged.
#include <chrono>

#include "puppet.hpp"

namespace popular {

namespace {

/// Checks that a turn that runs `step` fails with an error that contains `message`, and is rolled back.
void check_rolled_back(const std::string& message, const puppet_script::mapped_type& step) {
  simulate(1, [&](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["mistake"] = step;
    const auto reply = cluster.stub().run("shop", "mistake", 0).result().wait();
    sim.check(!reply && reply.error().message.find(message) != std::string::npos,
              reply ? "the call succeeded" : reply.error().message);
    sim.check(cluster.count_of("shop") == 0, "the turn was rolled back");
  });
}

}  // namespace

TEST_CASE("the longest delay of any unit means never") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["postpone"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
      constexpr auto forever = std::chrono::hours::max();
      self.set_expiry(forever);
      self.set_reminder("later", {.delay = forever, .period = forever});
      co_return self.send_message(ctx.client<Puppet>().run("shop", "receive", 0), forever);
    };
    cluster.script["reminder"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      co_return void(++self.state_.edit()->tally.count);
    };
    cluster.run("shop", "postpone");
    sim.wait(10s);
    sim.check(cluster.count_of("shop") == 1, "nothing has expired, fired or arrived");
  });
}

TEST_CASE("a negative expiry does not delete the actor") {
  check_rolled_back("is negative",
                    [](puppet& self, context&, std::uint64_t) -> task<> { co_return self.set_expiry(-1h); });
}

TEST_CASE("a timer needs on_timer") {
  check_rolled_back("override on_timer()", [](puppet& self, context&, std::uint64_t) -> task<> {
    co_return self.set_timer("flush", {.delay = 1s});
  });
}

TEST_CASE("a reminder needs on_reminder") {
  struct forgetful final : PuppetService {
    task<Tally> run(context&, std::string, std::uint64_t) override {
      set_reminder("expire", {.delay = 1s});
      co_return {};
    }
  };
  simulate(1, [](simulation& sim) {
    sim.add("node", 1,
            [store = store_of(sim)](troupe::node& node) { troupe::host_virtual<forgetful>(node, store); });
    sim.wait(1s);
    const auto reply = sim.client<Puppet>().run("shop", "", 0).result().wait();
    sim.check(!reply && reply.error().message.find("override on_reminder()") != std::string::npos,
              "it fails");
  });
}

TEST_CASE("a turn that never sends its call commits nothing") {
  check_rolled_back("Puppet.run was destroyed without", [](puppet&, context& ctx, std::uint64_t) -> task<> {
    const auto payment = ctx.client<Puppet>().run(ctx, "bank", "charge", 0);
    co_return;
  });
  check_rolled_back("Puppet.run was destroyed without",
                    [](puppet& self, context& ctx, std::uint64_t) -> task<> {
                      (void)ctx.client<Puppet>().run(ctx, "bank", "charge", 0);
                      co_await self.state_.commit();
                    });
}

TEST_CASE("a reminder that never sends its call commits nothing") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["remind"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      co_return self.set_reminder("soon", {.delay = 1s});
    };
    cluster.script["reminder"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
      const auto payment = ctx.client<Puppet>().run(ctx, "bank", "charge", 0);
      co_return void(++self.state_.edit()->tally.count);
    };
    cluster.run("shop", "remind");
    sim.wait(3s);
    sim.check(cluster.count_of("shop") == 1 && cluster.has_logged("Puppet.run was destroyed without"),
              "it failed");
  });
}

TEST_CASE("a task that writes to the state through an old reference fails") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["spawn"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
      auto& count = self.state_.edit()->tally.count;
      co_return ctx.spawn([&count](context&) -> task<> { co_return void(count = 9); });
    };
    cluster.run("shop", "spawn");
    sim.wait(1s);
    sim.check(cluster.count_of("shop") == 1 && cluster.has_logged("from an earlier turn"), "it is reported");
  });
}

}  // namespace popular
