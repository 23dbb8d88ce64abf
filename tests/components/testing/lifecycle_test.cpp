// Tests start and stop hooks, timers and the readiness flag, in virtual time.
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "components/testing/lifecycle_fixture.hpp"
#include "node/node_access.hpp"

namespace lifecycle {

/// Returns what the node `observer` reports about the unready services of all members.
std::string unready_services(simulation& sim, std::size_t observer) {
  const auto reply =
      sim.client<troupe::admin::Admin>().members().to_node(sim[observer].self().node).result().wait();
  std::string text;
  for (const auto member : reply.value().getMembers())
    for (const auto service : member.getUnreadyServices())
      text += std::string(service.getState().cStr()) + ":" + service.getReason().cStr();
  return text;
}

// --- Starting ------------------------------------------------------------------------------------------

TEST_CASE("a replica gets no request until on_start returns, and host does not wait for it") {
  check_simulation([](simulation& sim) {
    auto &running = sim.make_fixture<script>(), &slow = sim.make_fixture<script>();
    slow.on_start = [](context& ctx) -> task<> { co_await ctx.sleep(10s); };
    const auto worker = sim.host<plain_worker>(1, &running);
    sim.add("slow", 1, [](troupe::node&) {});
    const auto began = sim.now();
    sim[1].host<scripted_worker>({}, &slow);
    sim.check(sim.now() - began < 1s, "host returns");
    while (sim.now() - began < 9s) sim.check(worker.work(100).result().wait(), "the other replica serves");
    sim.check(slow.requests == 0 && unready_services(sim, 0) == "starting:", "the replica is starting");
    sim.check(sim.eventually([&] { return worker.work(0).result().wait() && slow.requests > 0; }, 60s),
              "then it serves");
    sim.check(unready_services(sim, 0).empty(), "it is ready");
  });
}

TEST_CASE("an on_start that throws or hangs restarts its service and does not affect another one") {
  check_simulation([](simulation& sim) {
    auto &other = sim.make_fixture<script>(), &plan = sim.make_fixture<script>();
    plan.on_start = [&plan](context& ctx) -> task<> {
      if (plan.starts == 1) throw std::runtime_error("no database");
      if (plan.starts == 2) co_await hang(ctx);
    };
    sim.add("node", 1, [&](troupe::node& node) { node.host<plain_worker>({.name = "other"}, &other); });
    sim[0].host<scripted_worker>({.start_timeout = 3s}, &plan);
    sim.wait(1s);
    sim.check(sim[0].client<Worker>("other").work(0).result().wait(), "the other service works");
    sim.check(unready_services(sim, 0).find("no database") != std::string::npos, "the reason is reported");
    sim.check(sim.client<Worker>().work(0).result().wait() && plan.starts == 3, "the third start succeeds");
    sim.check(logged(sim, "on_start() threw an exception: no database"), "the exception is logged");
    sim.check(logged(sim, "(hosting.start_timeout)"), "the timeout is logged");

    plan.on_request = [](context&) -> task<> { throw troupe::restart_service("corrupt"); };
    sim.check(!sim.client<Worker>().work(0).result().wait(), "the request fails");
    sim.check(sim.eventually([&] { return plan.starts == 4; }), "on_start runs again after a restart");
  });
}

TEST_CASE("the test cluster names the on_start that it gave up on, and that node still shuts down") {
  check_simulation([](simulation& sim) {
    auto& plan = sim.make_fixture<script>();
    plan.on_start = [&plan](context& ctx) -> task<> {
      if (plan.starts == 1) throw std::runtime_error("no database");
      co_await ctx.sleep(1h);
    };
    plan.on_stop = [&plan](context& ctx) { return plan.events.emplace_back("stop"), do_nothing(ctx); };
    std::string message;
    try {
      sim.add("node", 1,
              [&](troupe::node& node) { node.host<scripted_worker>({.start_timeout = 1h}, &plan); });
    } catch (const troupe::start_error& failure) {
      message = failure.what();
    }
    sim.check(message.find("life.Worker is starting") != std::string::npos, "the service is named");
    sim.check(message.find("no database") != std::string::npos, "the cause is named");
    const auto began = sim.now();
    sim.drain(0);
    sim.check(sim.now() - began < 1s && plan.events.empty(), "on_start is cancelled and on_stop is skipped");
  });
}

// --- Stopping ------------------------------------------------------------------------------------------

TEST_CASE("a shutdown drains requests, then cancels background tasks, and then runs on_stop") {
  check_simulation([](simulation& sim) {
    auto& plan = sim.make_fixture<script>();
    plan.on_start = [&plan](context& ctx) -> task<> {
      co_return ctx.spawn([&plan](context& own) -> task<> {
        try {
          co_await own.sleep(1h);
        } catch (const troupe::operation_cancelled&) {
        }
        co_await troupe::uninterruptible(troupe::sleep(100ms));
        plan.events.emplace_back("task");
      });
    };
    plan.on_request = [&plan](context& ctx) { return plan.events.emplace_back("request"), do_nothing(ctx); };
    plan.on_stop = [&plan](context& ctx) { return plan.events.emplace_back("stop"), do_nothing(ctx); };
    sim.host<scripted_worker>(1, &plan).work(2000).then([](auto) {});
    sim.wait(500ms);
    sim.drain(0);
    sim.check(plan.events == std::vector<std::string>{"request", "task", "stop"}, "the order is kept");
  });
}

TEST_CASE("a shutdown ends on time although a request, a background task and on_stop all hang") {
  check_simulation([](simulation& sim) {
    auto& plan = sim.make_fixture<script>();
    plan.on_start = [](context& ctx) -> task<> { co_return ctx.spawn(hang); };
    plan.on_request = hang;
    plan.on_stop = [&plan](context& ctx) -> task<> {
      co_await ctx.sleep(1s);
      plan.events.emplace_back("stop");
      co_await hang(ctx);
    };
    sim.host<scripted_worker>(1, &plan).work(0).then([](auto) {});
    sim.wait(500ms);
    const auto began = sim.now();
    sim.drain(0);
    sim.check(sim.now() - began < sim.options.drain_timeout + 200ms, "the node stops on time");
    sim.check(plan.events.size() == 1, "some time is reserved for on_stop");
    sim.check(logged(sim, "a task of on_start() did not finish"), "the task is logged");
    sim.check(logged(sim, "on_stop() threw an exception: the hook did not finish"), "the hook is logged");
  });
}

task<> restart_when_woken(troupe::duration delay) {
  try {
    co_await troupe::sleep(delay);
  } catch (const troupe::operation_cancelled&) {
  }
  throw troupe::restart_service("the consumer has ended");
}

TEST_CASE("a restart that is requested after the drain does not skip or interrupt on_stop") {
  check_simulation([](simulation& sim) {
    auto& plan = sim.make_fixture<script>();
    plan.on_start = [](context& ctx) -> task<> { co_return ctx.spawn(restart_when_woken(1h)); };
    plan.on_stop = [&plan](context& ctx) -> task<> {
      ctx.spawn(restart_when_woken(10ms));
      co_await ctx.sleep(100ms);
      plan.events.emplace_back("stop");
    };
    sim.host<scripted_worker>(1, &plan);
    sim.drain(0);
    sim.check(plan.events.size() == 1 && plan.starts == 1, "on_stop has finished");
    sim.check(logged(sim, "ignoring a restart (the consumer has ended)"), "the request is logged");
  });
}

// --- Timers --------------------------------------------------------------------------------------------

TEST_CASE("a timer survives runs that throw or hang, never overlaps, and can be cancelled") {
  check_simulation([](simulation& sim) {
    auto& plan = sim.make_fixture<script>();
    auto& seconds = sim.make_fixture<std::vector<long>>();
    plan.on_start = [&](context& ctx) -> task<> {
      const auto tick = [&sim, &seconds, began = troupe::steady_now()](context& run) -> task<> {
        seconds.push_back((troupe::steady_now() - began) / 1s);
        sim.check(run.remaining() > 4s && run.remaining() <= 5s, "each run has its own deadline");
        if (seconds.size() == 1) throw std::runtime_error("bad run");
        if (seconds.size() == 2) co_await hang(run);
      };
      plan.timer = ctx.every(2s, tick, {.name = "tick", .timeout = 5s});
      ctx.after(13s, [&plan](context& run) { return plan.timer.cancel(), do_nothing(run); });
      co_return;
    };
    const auto worker = sim.host<scripted_worker>(1, &plan);
    sim.wait(30s);
    sim.check(seconds == std::vector<long>{2, 4, 10, 12}, "the runs keep to the schedule");
    sim.check(logged(sim, "timer 'tick' threw an exception: bad run"), "the exception is logged");
    sim.check(logged(sim, "the run did not finish within 5"), "the timeout is logged");
    sim.check(worker.work(0).result().wait() && plan.starts == 1, "the service is not affected");
    plan.timer.cancel();  // The timer has ended, so this does nothing.
  });
}

// --- Readiness -----------------------------------------------------------------------------------------

/// Makes the workers of `plan` copy `is_ready` to their readiness every 10 ms.
void follow_flag(script& plan, const bool& is_ready) {
  plan.on_start = [&is_ready](context& ctx) -> task<> {
    ctx.every(10ms,
              [&is_ready](context& run) { return run.set_ready(is_ready, "no disk"), do_nothing(run); });
    co_return;
  };
}

TEST_CASE("a replica that is not ready executes nothing, and leaves load balancing until it is ready" *
          doctest::test_suite("slow")) {
  check_simulation([](simulation& sim) {
    auto &steady = sim.make_fixture<script>(), &plan = sim.make_fixture<script>();
    auto& is_ready = sim.make_fixture<bool>(true);
    follow_flag(plan, is_ready);
    sim.host<plain_worker>(1, &steady);
    const auto worker = sim.host<scripted_worker>(1, &plan);
    is_ready = false;
    sim.wait(20ms);
    for (int i = 0; i < 20; ++i) sim.check(worker.work(0).result().wait(), "calls fail over at once");
    sim.check(sim.eventually([&] { return unready_services(sim, 0) == "not ready:"; }),
              "the state is gossiped");
    sim.check(unready_services(sim, 1) == "not ready:no disk", "the node itself gives the reason");
    sim.check(sim[0].client<Worker>().work(0).result().wait(), "the other node calls");
    const auto balance = sim[0].explain("life.Worker");
    for (const auto& candidate : balance.value().candidates)
      if (candidate.node == sim[1].self().node)
        sim.check(candidate.pick_probability == 0, "it is not picked");
    sim.check(plan.requests == 0, "the replica has executed nothing");
    is_ready = true;
    sim.check(sim.eventually([&] { return worker.work(0).result().wait() && plan.requests > 0; }, 60s),
              "it returns");
  });
}

TEST_CASE("a readiness flag that flaps is gossiped at most once per second") {
  check_simulation([](simulation& sim) {
    auto& plan = sim.make_fixture<script>();
    auto& is_ready = sim.make_fixture<bool>(true);
    follow_flag(plan, is_ready);
    sim.host<scripted_worker>(1, &plan);
    const auto version = [&] { return troupe::node_access(sim[0]).members().at(0).registration.version; };
    const auto initial_version = version();
    sim.wait(5s);
    sim.check(version() == initial_version, "an unchanged flag is not gossiped");
    for (int i = 0; i < 251; ++i, sim.wait(20ms)) is_ready = !is_ready;
    sim.check(version() <= initial_version + 6, "changes are rate limited");
    sim.wait(2s);
    sim.check(unready_services(sim, 0) == "not ready:no disk", "the last change is not lost");
  });
}

TEST_CASE("requests go only to the instances that have started and are ready") {
  check_simulation([](simulation& sim) {
    auto& plan = sim.make_fixture<script>();
    plan.on_start = [&plan](context& ctx) -> task<> {
      if (plan.starts == 1) co_await ctx.sleep(30s);
    };
    plan.on_request = [](context& ctx) { return ctx.set_ready(false, "used"), do_nothing(ctx); };
    sim.add("node", 1, [&](troupe::node& node) { node.host<scripted_worker>({.instances = 3}, &plan); });
    const auto worker = sim.client<Worker>();
    for (int i = 0; i < 3; ++i, sim.wait(10ms)) (void)worker.work(0).timeout(1s).result().wait();
    sim.check(plan.starts == 3 && plan.requests == 2, "the two started instances served one request each");
    sim.wait(30s);
    sim.check(worker.work(0).result().wait() && plan.requests == 3,
              "the slow instance serves once it has started");
  });
}

}  // namespace lifecycle

TEST_CASE("a task of on_start that throws restarts its service, and a task of a handler does not") {
  lifecycle::check_simulation([](troupe::testing::simulation& sim) {
    const auto fail_later = [](troupe::context&) -> troupe::task<> {
      co_await troupe::sleep(std::chrono::seconds(5));
      throw std::runtime_error("cannot write the item");
    };
    auto& plan = sim.make_fixture<lifecycle::script>();
    plan.on_start = [&plan, fail_later](troupe::context& ctx) -> troupe::task<> {
      if (plan.starts == 1) ctx.spawn(fail_later);
      co_return;
    };
    const auto spawn_failure = [fail_later](troupe::context& ctx) -> troupe::task<> {
      co_return ctx.spawn(fail_later);
    };
    const auto worker = sim.host<lifecycle::scripted_worker>(1, &plan);
    sim.check(worker.work(7000).result().wait(), "a running handler finishes first");
    plan.on_request = spawn_failure;
    sim.wait(std::chrono::seconds(5));
    sim.check(plan.starts == 2, "the service has restarted");
    sim.check(lifecycle::logged(sim, "a task of on_start() threw an exception: cannot write"),
              "it is logged");
    worker.work(0).wait();
    sim.wait(std::chrono::seconds(10));
    sim.check(plan.starts == 2, "a handler's task is only logged");
  });
}
