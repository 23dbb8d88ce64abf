// Tests the time limit of a virtual actor's turns, call cycles and the operator commands, in virtual time.
#include <functional>
#include <map>
#include <set>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

#include <troupe/actor_admin.troupe.hpp>
#include <troupe/combinators.hpp>
#include <troupe/testing/virtual_actors.hpp>

#include "components/virtual_actors/cell.hpp"
#include "lifecycle.troupe.hpp"
#include "runtime/blocking.hpp"

namespace actor_turns {

using namespace troupe;
using testing::simulation;

task<> hang_forever(context&) { co_await std::suspend_always(); }
task<> call_set(context& ctx, std::int64_t key, std::uint64_t value) {
  co_await ctx.actor<cells::Cell>(key).set(value);
}

struct cell_script {
  /// Runs in `set` after the write, selected by the value that was written.
  std::map<std::uint64_t, task_function> after_set;
  task_function on_reminder;
  bool fails_to_activate = false;
  int deactivations = 0;
};

class scripted_cell final : public test::cell {
 public:
  explicit scripted_cell(cell_script* script) : script_(*script) {}

  static constexpr std::uint64_t commits_early = 100, sends_message = 101;

  task<> on_activate(context&) override {
    if (script_.fails_to_activate) throw std::runtime_error("no activation");
    co_return;
  }
  task<> on_deactivate(context&) override { co_return void(++script_.deactivations); }
  task<> on_reminder(context& ctx, const reminder&) override { return script_.on_reminder(ctx); }
  task<> set(context& ctx, std::uint64_t next) override {
    co_await write(next);
    if (next == commits_early) co_await state_.commit();
    if (next == sends_message) send_message(ctx.client<cells::Cell>().set(2, 7));
    const auto step = script_.after_set.find(next);
    if (step != script_.after_set.end()) co_await step->second(ctx);
  }

 private:
  cell_script& script_;
};

/// An ordinary service that calls cell 1.
class relay final : public lifecycle::WorkerService {
  task<> work(context& ctx, std::uint32_t) override { return call_set(ctx, 1, 0); }
};

struct cell_cluster {
  cell_cluster(simulation& owner, std::size_t nodes) : sim(owner), script(owner.make_fixture<cell_script>()) {
    sim.add("cell", nodes, [store = store_of(sim), plan = &script](node& host_node) {
      host_virtual<scripted_cell>(host_node, {.actors = {.turn_timeout = 5s, .max_attempts = 2}}, store,
                                  plan);
      host_node.host<relay>();
    });
    sim.wait(4s);
  }
  auto stub() const { return sim.client<cells::Cell>(); }
  auto admin() const { return sim.client<troupe::admin::ActorAdmin>(); }
  std::uint64_t value_of(std::int64_t key) const { return stub().get(key).wait().value; }
  auto dead_letters() const {
    return admin().listPending("test.Cell", "", true, true, capnp::Data::Reader()).result().wait();
  }
  bool has_logged(const std::string& text) const { return sim.log().find(text) != std::string::npos; }

  simulation& sim;
  cell_script& script;
};

void simulate_cluster(std::size_t nodes, void (*scenario)(simulation&, cell_cluster&)) {
  const auto outcome = testing::simulate(2, [=](simulation& sim) {
    cell_cluster cluster(sim, nodes);
    scenario(sim, cluster);
  });
  CHECK_MESSAGE(outcome, outcome);
}

bool fails_with(const auto& reply, code expected, const std::string& text = "") {
  return !reply && reply.error().code == expected && reply.error().message.find(text) != std::string::npos;
}

TEST_CASE("a handler that hangs is rolled back at the time limit, and queued calls continue") {
  simulate_cluster(1, [](simulation& sim, cell_cluster& cluster) {
    cluster.script.after_set[1] = [](context& ctx) -> task<> { co_await ctx.sleep(15s); };
    cluster.script.after_set[2] = hang_forever;
    sim.check(cluster.stub().set(1, 1).result().wait(), "the method's timeout of 20 s extends the limit");
    const auto hung = cluster.stub().set(1, 2).timeout(1h).result().wait();
    sim.check(fails_with(hung, code::deadline_exceeded, "turn_timeout"), "the caller cannot extend it");
    sim.check(cluster.has_logged("a handler of test.Cell '1' did not finish within 20"), "it is logged");
    sim.check(!cluster.stub().set(1, 2).timeout(2s).result().wait(), "the caller gives up");
    sim.check(cluster.value_of(1) == 1, "a queued call runs, and sees no change");
  });
}

TEST_CASE("a commit that is in flight at the time limit is not repeated") {
  simulate_cluster(1, [](simulation& sim, cell_cluster& cluster) {
    sim.check(cluster.stub().set(1, 1).result().wait(), "the actor is active");
    sim.impair_store(0, {.delay = 25s});
    sim.check(!cluster.stub().set(1, scripted_cell::commits_early).timeout(22s).result().wait(),
              "the call fails");
    sim.impair_store(0, {});
    sim.wait(60s);
    sim.check(cluster.value_of(1) == scripted_cell::commits_early, "the actor has the stored state");
  });
}

TEST_CASE("a call cycle fails at once and names the actors") {
  simulate_cluster(2, [](simulation& sim, cell_cluster& cluster) {
    auto& steps = cluster.script.after_set;
    steps[1] = [](context& ctx) { return call_set(ctx, 1, 0); };
    steps[2] = [](context& ctx) { return call_set(ctx, 2, 1); };
    steps[3] = [](context& ctx) -> task<> {
      const auto worker = ctx.client<lifecycle::Worker>();
      const auto reply = co_await worker.work(ctx, 0).result();
      if (!reply) ctx.fail(reply.error());
    };
    const auto is_cycle = [&](std::uint64_t step, const std::string& names) {
      return fails_with(cluster.stub().set(1, step).result().wait(), code::failed_precondition,
                        "call cycle: " + names);
    };
    sim.check(is_cycle(1, "test.Cell '1' -> test.Cell '1';"), "an actor calls itself");
    sim.check(is_cycle(2, "test.Cell '1' -> test.Cell '2' -> test.Cell '1';"), "through another actor");
    sim.check(is_cycle(3, "test.Cell '1' -> test.Cell '1';"), "through an ordinary service");
    cluster.script.on_reminder = steps[1];
    sim.check(cluster.stub().setLater(1, 0, 10).result().wait(), "a reminder is set");
    sim.check(sim.eventually([&] { return cluster.has_logged("call cycle"); }, 2s), "from a reminder");
  });
}

TEST_CASE("a call back to an actor succeeds if no turn waits for it") {
  simulate_cluster(2, [](simulation& sim, cell_cluster& cluster) {
    auto& steps = cluster.script.after_set;
    steps[1] = [](context& ctx) -> task<> {
      ctx.client<cells::Cell>().set(ctx, 1, 11).then([](const auto&) {});
      co_await ctx.sleep(1s);
    };
    sim.check(cluster.stub().set(1, 1).result().wait() && cluster.value_of(1) == 11,
              "a call with then() is queued");
    // Cell 1 stops waiting for cell 2, which calls back during a later turn that also makes a call.
    steps[2] = [](context& ctx) -> task<> { (void)co_await with_timeout(1s, call_set(ctx, 2, 3)).result(); };
    steps[3] = [](context& ctx) -> task<> {
      co_await ctx.sleep(2s);
      co_await call_set(ctx, 1, 12);
    };
    steps[4] = [](context& ctx) -> task<> {
      co_await call_set(ctx, 3, 0);
      co_await ctx.sleep(3s);
    };
    sim.check(cluster.stub().set(1, 2).result().wait() && cluster.stub().set(1, 4).result().wait(),
              "both turns succeed");
    sim.check(cluster.value_of(1) == 12, "a call that has outlived its turn is queued");
  });
}

TEST_CASE("an operator retries and cancels the dead letters of an actor that cannot activate") {
  simulate_cluster(1, [](simulation& sim, cell_cluster& cluster) {
    const auto admin = cluster.admin();
    auto& firings = sim.make_fixture<int>(0);
    cluster.script.on_reminder = [&firings](context&) -> task<> { co_return void(++firings); };
    cluster.script.after_set[7] = [](context& ctx) -> task<> {
      co_return ctx.fail(code::not_found, "closed");
    };
    sim.check(cluster.stub().set(1, scripted_cell::sends_message).result().wait(), "a message is sent");
    for (const auto name : {5u, 6u})
      sim.check(cluster.stub().setLater(1, name, 3000).result().wait(), "it is set");
    sim.check(
        fails_with(admin.retryPending("test.Cell", "1", "5", 0).result().wait(), code::failed_precondition),
        "a reminder cannot be retried before its first attempt");
    sim.wait(1s);
    sim.check(admin.deactivateActor("test.Cell", "1").result().wait() && cluster.script.deactivations == 1,
              "it ends");
    cluster.script.fails_to_activate = true;
    sim.wait(20s);
    const auto dead = cluster.dead_letters();
    const auto items = dead.value().getItems();
    sim.check(items.size() == 3 && items[0].getAttempts() == 2, "all three are dead letters");
    sim.check(items[2].getTarget() == "test.Cell.set" && items[2].getLastError() == "NOT_FOUND: closed",
              "the message is described");
    sim.check(items[2].getKey() == "2" && items[2].getSender() == "test.Cell '1'",
              "it belongs to its receiver");
    sim.check(admin.cancelPending("test.Cell", "1", "6", 0).result().wait(), "a reminder is cancelled");
    sim.check(fails_with(admin.cancelPending("test.Cell", "1", "6", 0).result().wait(), code::not_found),
              "it is gone");
    cluster.script.after_set.clear();
    sim.check(admin.retryPending("test.Cell", "2", "", items[2].getMessage()).result().wait(),
              "the message is retried");
    cluster.script.fails_to_activate = false;
    sim.check(admin.retryPending("test.Cell", "1", "5", 0).result().wait(), "the other reminder is retried");
    sim.wait(5s);
    const auto pending =
        admin.listPending("test.Cell", "1", false, false, capnp::Data::Reader()).result().wait();
    sim.check(firings == 1 && cluster.value_of(2) == 7 && pending.value().getItems().size() == 0, "both ran");
  });
}

TEST_CASE("an operator lists actors in pages, and deletes intact and damaged ones") {
  simulate_cluster(1, [](simulation& sim, cell_cluster& cluster) {
    const auto admin = cluster.admin();
    for (int key = 0; key < 101; ++key)
      sim.check(cluster.stub().set(key, 9).result().wait(), "an actor is created");
    const storage::row_update corruption{{"test.Cell", "-1", 1, "junk"}};
    sim.check(runtime::block_on_callback<result<storage::save_result>>(
                  [&](auto done) { store_of(sim)->save(corruption, done); }),
              "a corrupt row is stored");
    const auto count_keys = [&] {
      std::set<std::string> keys;
      std::string cursor;
      do {
        const auto page =
            admin.listActors("test.Cell", kj::StringPtr(cursor.c_str()).asBytes()).result().wait();
        for (const auto actor : page.value().getActors()) keys.insert(actor.getKey());
        cursor.assign(page->getCursor().begin(), page->getCursor().end());
      } while (!cursor.empty());
      return keys.size();
    };
    sim.check(count_keys() == 102, "all keys are listed");
    const auto damaged = admin.locate("test.Cell", "-1").result().wait();
    sim.check(damaged.value().getActor().getDamage().size() > 0, "locate reports the damage");
    for (const auto* const key : {"-1", "3"})
      sim.check(admin.deleteActor("test.Cell", key).result().wait(), key);
    sim.check(fails_with(admin.deleteActor("test.Cell", "3").result().wait(), code::not_found),
              "nothing is left");
    sim.check(count_keys() == 100, "deleted actors are not listed");
    sim.check(cluster.value_of(-1) == 0 && cluster.value_of(3) == 0, "both keys start again");
  });
}

}  // namespace actor_turns
