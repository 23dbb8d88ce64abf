// Tests that a trace follows an actor's work, and shows where a call has waited.
#include <set>

#include "puppet.hpp"

namespace popular {

namespace {

const troupe::trace_context checkout{.high = 7, .low = 9, .span = 1, .flags = 1};

}  // namespace

TEST_CASE("a trace continues through a reminder and a message, but not through a periodic reminder") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    auto& traces = sim.make_fixture<std::map<std::string, std::set<std::string>>>();
    cluster.script["pay"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      self.set_reminder("charge", {.delay = 1s}, "send");
      co_return self.set_reminder("poll", {.delay = 1s, .period = 2s}, "poll");
    };
    for (const std::string step : {"receive", "poll"})
      cluster.script[step] = [&traces, step](puppet&, context& ctx, std::uint64_t) -> task<> {
        co_return void(traces[step].insert(ctx.trace().id()));
      };
    (void)cluster.stub().run("order", "pay", 0).parent_trace(checkout).wait();
    sim.wait(6s);
    sim.check(traces["receive"] == std::set{checkout.id()}, "the message is part of the checkout");
    sim.check(traces["poll"].size() == 3 && !traces["poll"].contains(checkout.id()),
              "each poll has its own trace");
  });
}

TEST_CASE("a call that has waited for its actor names the turn ahead") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["pay"] = [](puppet& self, context&, std::uint64_t) -> task<> {
      co_return self.set_reminder("charge", {.delay = 1s});
    };
    cluster.script["reminder"] = [](puppet&, context&, std::uint64_t) -> task<> {
      co_await troupe::sleep(3s);
    };
    cluster.run("order", "pay");
    (void)cluster.count_of("order");
    sim.check(!cluster.has_logged("waited"), "a call that need not wait logs nothing");
    sim.wait(2s);
    (void)cluster.count_of("order");
    sim.check(cluster.has_logged("for popular.Puppet 'order', behind reminder 'charge'"),
              "the cause is logged");
  });
}

}  // namespace popular
