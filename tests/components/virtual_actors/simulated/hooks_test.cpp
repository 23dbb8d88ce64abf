// Tests the hooks of virtual actors, and how they combine with those of services, in virtual time.
#include <stdexcept>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/actor_admin.troupe.hpp>
#include <troupe/admin.troupe.hpp>
#include <troupe/testing/virtual_actors.hpp>

#include "components/testing/lifecycle_fixture.hpp"
#include "keyed.troupe.hpp"

namespace lifecycle {

class scripted_actor final : public KeyedService {
 public:
  explicit scripted_actor(script* plan) : plan_(*plan) {}

  task<> on_activate(context& ctx) override {
    ctx.log().info("activating {}", key());
    if (key() == "timer") set_timer("hang", {.delay = 1s});
    if (key() == "activation") co_await hang(ctx);
  }
  task<> on_timer(context& ctx, const std::string&) override { return hang(ctx); }
  task<> touch(context& ctx) override { return plan_.on_request(ctx); }

 private:
  script& plan_;
};

TEST_CASE("a hook of a virtual actor that hangs is logged and ended, and delays only its own key") {
  check_simulation([](simulation& sim) {
    auto& plan = sim.make_fixture<script>();
    sim.add("node", 1, [&](troupe::node& node) {
      troupe::host_virtual<scripted_actor>(node, {.actors = {.turn_timeout = 5s}}, store_of(sim), &plan);
    });
    const auto actors = sim.client<Keyed>();
    sim.check(actors.touch("timer").result().wait() && logged(sim, "activating timer"), "a hook can log");
    sim.wait(2s);
    sim.check(actors.touch("other").timeout(100ms).result().wait(), "another key is served");
    sim.check(actors.touch("timer").timeout(10s).result().wait(), "the key is served after the time limit");
    sim.check(logged(sim, "on_timer() did not finish within 5"), "the timer is logged");
    sim.check(!actors.touch("activation").timeout(10s).result().wait(), "the activation fails");
    sim.check(logged(sim, "on_activate() did not finish within 5"), "the activation is logged");
  });
}

TEST_CASE("a virtual actor can spawn a task with a context, but cannot use the timers or flag of a service") {
  check_simulation([](simulation& sim) {
    auto& plan = sim.make_fixture<script>();
    const auto actors = sim.host<scripted_actor>(1, &plan);
    const auto error_of = [&](troupe::task_function handler) {
      plan.on_request = std::move(handler);
      const auto reply = actors.touch("key").result().wait();
      return reply ? troupe::code::ok : reply.error().code;
    };
    const auto refused = troupe::code::failed_precondition;
    sim.check(error_of([](context& ctx) { return ctx.every(1s, hang), hang(ctx); }) == refused, "no timer");
    sim.check(error_of([](context& ctx) { return ctx.set_ready(false), hang(ctx); }) == refused, "no flag");
    const auto greet = [](context& own) { return own.log().info("spawned"), do_nothing(own); };
    sim.check(
        error_of([greet](context& ctx) { return ctx.spawn(greet), do_nothing(ctx); }) == troupe::code::ok,
        "spawn is allowed");
    sim.check(sim.eventually([&] { return logged(sim, "spawned"); }), "the task runs");
  });
}

TEST_CASE("on_start can call services and virtual actors that its own node hosts later") {
  check_simulation([](simulation& sim) {
    auto &plan = sim.make_fixture<script>(), &later = sim.make_fixture<script>();
    sim.add("node", 1, [&](troupe::node& node) {
      plan.on_start = [worker = node.client<Worker>("later"),
                       actors = node.client<Keyed>()](context& ctx) -> task<> {
        const auto worked = co_await worker.work(ctx, 0).result();
        const auto touched = co_await actors.touch(ctx, "key").result();
        if (!worked || !touched) throw std::runtime_error("a call failed");
      };
      node.host<scripted_worker>({}, &plan);
      node.host<scripted_worker>({.name = "later"}, &later);
      troupe::host_virtual<scripted_actor>(node, store_of(sim), &later);
    });
    sim.check(sim.client<Worker>().work(0).result().wait() && plan.starts == 1, "the first start succeeds");
  });
}

TEST_CASE("the admin services can describe and inspect a singleton job") {
  check_simulation([](simulation& sim) {
    sim.add("node", 1, [store = store_of(sim)](troupe::node& node) {
      troupe::host_singleton_job(node, "sweep", store, 1min, do_nothing, {.first_delay = 0s});
    });
    sim.wait(5s);
    const auto admin = sim.client<troupe::admin::ActorAdmin>();
    sim.check(sim.client<troupe::admin::Admin>().describe("troupe.job.sweep").result().wait(),
              "it has a schema");
    const auto reply = admin.inspect("troupe.job.sweep", "sweep").result().wait();
    sim.check(std::string(reply.value().getJson().cStr()).find("lastSuccessMicros") != std::string::npos,
              "it has run");
  });
}

}  // namespace lifecycle
