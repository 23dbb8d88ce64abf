// The code and the claims of framework/docs/guides/virtual-actors.md, exactly-once.md,
// durable-messages.md and reminders.md.
#include <chrono>
#include <cstdint>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>
#include <troupe/troupe.hpp>

#include "support/contains.hpp"
#include "virtual_actors.troupe.hpp"

namespace guides::virtual_actors {

using namespace std::chrono_literals;
using troupe::testing::simulation;

class counter final : public CounterService {
 public:
  troupe::task<std::int64_t> add(troupe::context&, std::int64_t amount) override {
    state_.edit()->sum += amount;
    co_return state_->sum;
  }

  troupe::task<std::int64_t> get(troupe::context&) override { co_return state_->sum; }

  troupe::task<> expire(troupe::context&, std::uint32_t seconds) override {
    set_reminder("reset", {.delay = std::chrono::seconds(seconds)}, "the sum has expired");
    co_return;
  }

  troupe::task<> on_reminder(troupe::context& ctx, const troupe::reminder& reminder) override {
    ctx.log().info("{}, attempt {}: {}", reminder.name, reminder.attempt, reminder.payload);
    state_.clear();
    co_return;
  }
};

class website final : public WebsiteService {
 public:
  troupe::task<std::int64_t> visit(troupe::context& ctx) override {
    const auto key = ctx.idempotency_key("count");
    co_return co_await ctx.actor<Counter>("visits").add(1).metadata("idempotency-key", key);
  }
};

class order final : public OrderService {
 public:
  explicit order(int* charges) : charges_(*charges) {}

  troupe::task<> place(troupe::context& ctx, std::string counter_name, std::uint32_t delay_seconds) override {
    ++state_.edit()->times_placed;
    send_message(ctx.actor<Counter>(counter_name).add(1), std::chrono::seconds(delay_seconds));
    co_return;
  }

  troupe::task<> charge(troupe::context&) override {
    state_.edit()->is_charging = true;
    co_await state_.commit();
    co_await charge_card();  // runs at most once for this call
    state_.edit()->is_charging = false;
  }

  troupe::task<> decline(troupe::context& ctx) override {
    state_.edit()->times_placed = 99;
    send_message(ctx.actor<Counter>("declined").add(1));
    co_return ctx.fail(troupe::code::failed_precondition, "declined");
  }

  troupe::task<> remove(troupe::context&) override { co_return delete_actor(); }

  troupe::task<> on_activate(troupe::context& ctx) override { co_return ctx.log().info("order activated"); }

  troupe::task<std::uint32_t> placed(troupe::context&, bool must_edit) override {
    if (must_edit) state_.edit();
    co_return state_->times_placed;
  }

 private:
  troupe::task<> charge_card() {
    ++charges_;
    co_await troupe::sleep(5s);
  }

  int& charges_;
};

std::int64_t read_sum(const troupe::client<Counter>& counters, const std::string& name) {
  return counters.get(name).timeout(60s).wait();
}

std::uint32_t times_placed(const troupe::client<Order>& orders, const std::string& name) {
  return orders.placed(name, false).wait();
}

void kill_node(simulation& sim, troupe::node_id node) {
  std::size_t index = 0;
  while (!sim.is_running(index) || sim[index].self().node != node) ++index;
  sim.kill(index);
}

void run_simulation(std::uint64_t seeds, const simulation::test& test) {
  const auto result = troupe::testing::simulate(seeds, test);
  INFO(result);
  CHECK(result);
}

TEST_CASE("virtual actors: every acknowledged call and message takes effect once under random faults" *
          doctest::test_suite("slow")) {
  run_simulation(10, [](simulation& sim) {
    auto* const charges = &sim.make_fixture<int>(0);
    sim.add("node", 3, [store = store_of(sim), charges](troupe::node& node) {
      troupe::host_virtual<counter>(node, store);
      troupe::host_virtual<order>(node, store, charges);
    });
    const auto counters = sim.client<Counter>();
    const auto orders = sim.client<Order>();
    std::set<std::int64_t> sums;
    std::int64_t added = 0, unknown = 0;
    sim.start_faults();
    sim.run(4, [&](std::size_t user) -> troupe::task<> {
      const auto name = std::to_string(user % 2);
      for (int i = 0; i < 25; ++i) {
        const auto reply = co_await counters.add("direct", 1).timeout(60s).result();
        ++(reply ? added : unknown);
        sim.check(!reply || sums.insert(*reply).second, "each call has its own result");
        (void)co_await orders.place(name, "sent", i % 5 == 0 ? 2u : 0u).result();
        co_await troupe::sleep(400ms);
      }
    });
    sim.stop_faults();
    const auto direct = read_sum(counters, "direct");
    sim.check(direct >= added && direct <= added + unknown, "each call takes effect once");
    sim.check(unknown <= 4, "almost all calls succeed");
    (void)orders.place("0", "flush", 0).result().wait();  // a write replaces an outdated activation
    (void)orders.place("1", "flush", 0).result().wait();
    const std::int64_t placed = times_placed(orders, "0") + times_placed(orders, "1") - 2;
    for (int i = 0; i < 100 && read_sum(counters, "sent") < placed; ++i) sim.wait(5s);
    sim.wait(5s);
    sim.check(read_sum(counters, "sent") == placed, "each committed message takes effect once");
  });
}

TEST_CASE("virtual actors: a replica reports a canary percentage, which cannot limit its share") {
  run_simulation(1, [](simulation& sim) {
    sim.add("node", 1,
            [store = store_of(sim)](troupe::node& node) { troupe::host_virtual<counter>(node, store); });
    const auto is_reported = [&](const std::string& setting) {
      sim.apply_traffic_policy("[service.\"docs.Counter\"]\n" + setting);
      sim.wait(5s);
      return contains(sim.log("node-1"), "'canary' has no effect");
    };
    sim.check(!is_reported("max_attempts = 2"), "a key that applies is not reported");
    sim.check(is_reported("canary.v2 = 0"), "the canary is reported");
  });
}

TEST_CASE("virtual actors: a service passes its caller's idempotency key on") {
  run_simulation(1, [](simulation& sim) {
    sim.host<counter>(2);
    const auto site = sim.host<website>(2);
    for (int i = 0; i < 4; ++i)
      sim.check(site.visit().metadata("idempotency-key", "1").wait() == 1, "a key counts once");
    for (const int visits : {2, 3})
      sim.check(site.visit().wait() == visits, "each call without a key counts");
  });
}

TEST_CASE("virtual actors: an idempotency key joins separate calls for a limited time" *
          doctest::test_suite("slow")) {
  run_simulation(1, [](simulation& sim) {
    sim.add("node", 2, [store = store_of(sim)](troupe::node& node) {
      troupe::host_virtual<counter>(node, {.actors = {.idempotency_window = 1min}}, store);
    });
    const auto visits = sim.actor<Counter>("visits");
    const auto add_with_key = [&](std::int64_t amount) {
      return visits.add(amount).metadata("idempotency-key", "8e03978e").result().wait();
    };
    const auto first = add_with_key(5);
    kill_node(sim, first.replica());
    const auto repeated = add_with_key(5);
    sim.check(repeated.value() == 5, "the next owner returns the stored result");
    sim.check(add_with_key(6).error().code == troupe::code::failed_precondition, "a key has one request");
    const auto other_user =
        visits.add(5).metadata("idempotency-key", "8e03978e").as_user(troupe::end_user("bob")).wait();
    sim.check(other_user == 10, "each user has separate keys");
    sim.wait(7min);
    const auto late = add_with_key(5);
    sim.check(late.value() == 15, "the key expires");
  });
}

TEST_CASE("virtual actors: a failed call changes nothing, and a call is not repeated after commit()") {
  run_simulation(1, [](simulation& sim) {
    auto& charges = sim.make_fixture<int>(0);
    const auto counters = sim.host<counter>();
    const auto orders = sim.host<order>(2, &charges);
    sim.wait(6s);  // until no actor moves
    const auto declined = orders.decline("7").result().wait();
    sim.wait(1s);
    sim.check(times_placed(orders, "7") == 0 && read_sum(counters, "declined") == 0,
              "the turn is rolled back");
    sim.check(orders.placed("7", true).result().wait().error().code == troupe::code::failed_precondition,
              "a read-only method cannot edit");

    auto& status = sim.make_fixture<troupe::code>(troupe::code::ok);
    orders.charge("7").then([&status](const auto& reply) { status = reply ? status : reply.error().code; });
    sim.wait(1s);
    kill_node(sim, declined.replica());
    sim.wait(30s);
    sim.check(status == troupe::code::aborted && charges == 1, "the retry fails instead of charging again");
  });
}

TEST_CASE("virtual actors: repeating a call that deleted its actor does not activate the actor again") {
  run_simulation(1, [](simulation& sim) {
    const auto orders = sim.host<order>(1, &sim.make_fixture<int>(0));
    for (int i = 0; i < 2; ++i)
      sim.check(orders.remove("7").metadata("idempotency-key", "1").result().wait(), "it succeeds");
    const auto lines = sim.log();
    sim.check(lines.find("order activated") == lines.rfind("order activated"), "there is one activation");
  });
}

TEST_CASE(
    "virtual actors: a delayed message waits, and outlives its sender's node and its receiver's absence") {
  run_simulation(1, [](simulation& sim) {
    const auto orders = sim.host<order>(2, &sim.make_fixture<int>(0));
    const auto rejected = orders.place("7", "lost", 0).result().wait();
    sim.check(
        !rejected && rejected.error().message.find("give both services the same store") != std::string::npos,
        "a message is rejected unless its receiver has used the store");
    sim.check(read_sum(sim.host<counter>(), "lost") == 0, "the receiver starts");
    sim.drain(2);
    const auto placed = orders.place("7", "late", 30).result().wait();
    sim.check(orders.place("7", "early", 0).result().wait(), "the sender does not wait for the receiver");
    kill_node(sim, placed.replica());
    sim.restart(2);
    const auto counters = sim.client<Counter>();
    sim.wait(20s);
    sim.check(read_sum(counters, "early") == 1 && read_sum(counters, "late") == 0, "only one message is due");
    sim.wait(15s);
    sim.check(read_sum(counters, "late") == 1, "the delayed message arrives");
  });
}

TEST_CASE("virtual actors: state and reminders survive the owner") {
  run_simulation(1, [](simulation& sim) {
    const auto counters = sim.host<counter>(3);
    const auto sum_of = [&](const char* name) { return read_sum(counters, name); };
    auto& node = sim[0];
    const std::int64_t sum = node.actor<Counter>("visits").add(5).wait();
    sim.check(sum == 5 && sum_of("other") == 0, "each key has its own state");
    sim.check(counters.get("").result().wait().error().code == troupe::code::invalid_argument,
              "an empty key is rejected");

    const auto scheduled = counters.expire("visits", 20).result().wait();
    kill_node(sim, scheduled.replica());
    sim.check(sum_of("visits") == 5, "the next owner loads the state");
    sim.wait(20s);
    sim.check(sum_of("visits") == 0, "the next owner fires the reminder");
    sim.check(sim.log().find("reset, attempt 1: the sum has expired") != std::string::npos,
              "it has its payload");
  });
}

}  // namespace guides::virtual_actors
