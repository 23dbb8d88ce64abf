// Tests inboxes, and what happens to messages that fail. To try more random seeds, set TROUPE_SEEDS.
#include <numeric>
#include <optional>

#include <troupe/interceptor.hpp>

#include "counting_store.hpp"
#include "router/outgoing_call.hpp"
#include "support/service_metrics.hpp"

namespace popular {

namespace {

/// Returns the numbers in the history of the actor "shop".
std::vector<std::uint64_t> received_by_shop(const puppet_cluster& cluster) {
  auto& numbers = cluster.sim.make_fixture<std::vector<std::uint64_t>>();
  cluster.script["collect"] = [&numbers](puppet& self, context&, std::uint64_t) -> task<> {
    const auto items = co_await self.history_.read(0, 100'000);
    numbers.clear();
    for (const auto& item : items) numbers.push_back(item.value.last_number);
  };
  cluster.run("shop", "collect");
  return numbers;
}

/// Returns the number of waiting messages, and the age of the oldest in microseconds.
std::pair<std::uint64_t, std::uint64_t> inbox_gauges(simulation& sim) {
  const auto hosted = troupe::test::service_metrics_of(sim[0], "popular.Puppet");
  return {hosted.count("actor_inbox_messages"),
          static_cast<std::uint64_t>(hosted.value("actor_inbox_age_seconds") * 1e6)};
}

std::vector<std::uint64_t> numbers_from(std::uint64_t first, std::size_t count) {
  std::vector<std::uint64_t> numbers(count);
  std::iota(numbers.begin(), numbers.end(), first);
  return numbers;
}

}  // namespace

TEST_CASE("a message arrives without waiting for a scan, also at another node") {
  simulate(2, [](simulation& sim) {
    const puppet_cluster cluster(sim, 3);
    for (std::uint64_t i = 1; i <= 10; ++i) {
      cluster.run(std::to_string(i), "send");
      sim.wait(50ms);
      sim.check(cluster.count_of("shop") == i, "the receiver has been woken");
    }
  });
}

TEST_CASE("a busy receiver has a longer inbox, and its messages use up no attempts" *
          doctest::test_suite("slow")) {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1, {.actors = {.max_attempts = 1}});
    cluster.script["send many"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
      for (int i = 0; i < 3000; ++i) self.send_message(ctx.client<Puppet>().run("shop", "", 0).timeout(1s));
      co_return;
    };
    cluster.script["block"] = [](puppet&, context& ctx, std::uint64_t) -> task<> { co_await ctx.sleep(10s); };
    cluster.run("shop", "");
    cluster.run("customer", "send many");
    cluster.stub().run("shop", "block", 0).then([](const auto&) {});
    const auto inbox = [&] { return inbox_gauges(sim); };
    sim.wait(8s);
    sim.check(inbox().first > 2000 && inbox().second > 6'000'000, "the backlog is reported");
    sim.check(sim.eventually([&] { return cluster.count_of("shop") == 3002; }, 30s), "all messages arrive");
    sim.wait(3s);
    sim.check(inbox().first == 0 && inbox().second == 0, "the inbox is empty again");
  });
}

TEST_CASE("a failing message holds back only its own sender, whose messages then arrive in order" *
          doctest::test_suite("slow")) {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1, {.actors = {.max_attempts = 3}});
    auto& failures = sim.make_fixture<std::map<std::uint64_t, int>>();
    failures = {{2, 2}, {150, 1}, {200, 100}};
    cluster.script["receive"] = [&failures](puppet& self, context&, std::uint64_t number) -> task<> {
      if (failures[number]-- > 0) throw std::runtime_error("not now");
      self.history_.append(self.state_->tally);
      co_return;
    };
    for (std::uint64_t number = 1; number <= 300; ++number) cluster.run("ann", "send", number);
    cluster.run("bob", "send", 1000);
    sim.wait(500ms);
    sim.check(received_by_shop(cluster) == std::vector<std::uint64_t>{1, 1000}, "another sender passes");
    sim.check(cluster.has_logged("is retried later: INTERNAL"), "the failure is logged");
    for (std::uint64_t number = 301; number <= 600; ++number, sim.wait(50ms))
      cluster.run("ann", "send", number);
    auto expected = numbers_from(1, 600);
    std::erase(expected, 200);
    expected.insert(expected.begin() + 1, 1000);
    sim.check(received_by_shop(cluster) == expected, "the order is kept, apart from the dead letter");
    sim.check(
        cluster.has_logged(
            "from popular.Puppet 'ann' to run() of popular.Puppet 'shop' is a dead letter after attempt 3"),
        "the dead letter is logged");
    sim.check(cluster.count_dead_letters() == 1, "it is listed");
  });
}

TEST_CASE("messages that a bad release rejects take effect once and in order after its repair") {
  class require_tenant final : public troupe::server_interceptor {
    task<> intercept(context& ctx, troupe::intercepted_request& request) override {
      if (request.method() == "run") co_return ctx.fail(troupe::code::invalid_argument, "no tenant");
      co_await request.proceed();
    }
  };
  troupe::node_options mistake;
  std::optional<troupe::code> denial;
  SUBCASE("a rule denies them") { mistake.trust.allow = {"popular.Puppet.run: user:*"}; }
  SUBCASE("an interceptor rejects them") {
    mistake.interceptors.server = {std::make_shared<require_tenant>()};
  }
  SUBCASE("the handler denies them") { denial = troupe::code::permission_denied; }
  SUBCASE("the handler lacks credentials") { denial = troupe::code::unauthenticated; }
  simulate(1, [&](simulation& sim) {
    const auto repaired = sim.options;
    sim.options.trust.allow = mistake.trust.allow;
    sim.options.interceptors = mistake.interceptors;
    const puppet_cluster cluster(sim, 1);
    cluster.script["activate"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
      if (self.state_.exists() || self.key() != "ann") co_return;
      self.state_.edit()->tally.count = 1;
      for (const auto number : numbers_from(1, 20))
        self.send_message(ctx.client<Puppet>().run("shop", "receive", number));
    };
    cluster.script["receive"] = [denial](puppet& self, context& ctx, std::uint64_t) -> task<> {
      if (denial && self.host == "node-1") co_return ctx.fail(*denial, "not a clerk");
      self.history_.append(self.state_->tally);
    };
    sim.check(cluster.count_of("ann") == 1, "the messages are sent");
    sim.wait(30s);
    sim.check(cluster.count_of("shop") == 0 && cluster.count_dead_letters() == 0, "they wait");

    sim.drain(0);
    sim.options = repaired;
    sim.add("repaired", 1, [store = store_of(sim), steps = &cluster.script](troupe::node& node) {
      troupe::host_virtual<puppet>(node, store, steps, node.name());
    });
    sim.wait(90s);
    sim.check(received_by_shop(cluster) == numbers_from(1, 20), "each arrives once and in order");
  });
}

TEST_CASE("a failing message and those that wait behind it count as part of the inbox") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["receive"] = [](puppet&, context&, std::uint64_t) -> task<> {
      throw std::runtime_error("not now");
    };
    for (int i = 0; i < 11; ++i) cluster.run("ann", "send");
    sim.wait(75s);
    sim.check(inbox_gauges(sim).first == 11 && inbox_gauges(sim).second > 60'000'000, "they are reported");
  });
}

TEST_CASE("the messages and reminders of an actor keep up while its calls keep it busy") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    auto& handled = sim.make_fixture<int>(0);
    cluster.script["slow"] = [](puppet&, context& ctx, std::uint64_t) -> task<> { co_await ctx.sleep(20ms); };
    cluster.script["receive"] = cluster.script["reminder"] =
        [&handled](puppet&, context&, std::uint64_t) -> task<> { co_return void(++handled); };
    cluster.script["schedule"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
      for (int i = 0; i < 2000; ++i) self.send_message(ctx.client<Puppet>().run("shop", "receive", 0));
      for (int i = 0; i < 200; ++i) self.set_reminder(std::to_string(i), {.delay = 1s});
      co_return;
    };
    sim.impair_whole_store({.delay = 2ms});
    sim.run(17, [&](std::size_t user) -> task<> {
      const auto puppets = cluster.stub();
      const char* const step = user == 0 ? "schedule" : "slow";
      for (int i = 0; i < (user == 0 ? 1 : 20); ++i) {
        const auto reply = co_await puppets.run("shop", step, 0).result();
        sim.check(reply, "each call succeeds");
        if (i == 18) sim.check(handled == 2200, "all were handled while the calls continued");
      }
    });
  });
}

TEST_CASE("a message that ends its actor's activation blocks no other message") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1, {.actors = {.max_attempts = 2}});
    auto& deletions = sim.make_fixture<int>(0);
    cluster.script["receive"] = [&deletions](puppet& self, context&, std::uint64_t number) -> task<> {
      if (number == 1) throw troupe::restart_service("confused");
      ++deletions;
      co_return self.delete_actor();
    };
    cluster.run("ann", "send", 1);
    for (int i = 0; i < 50; ++i) cluster.run("bob", "send", 0);
    sim.wait(500ms);
    sim.check(deletions == 50, "the other sender's messages arrive at once");
    sim.check(sim.eventually([&] { return cluster.has_logged("is a dead letter after attempt 2"); }, 5s),
              "the failures count");
  });
}

TEST_CASE("a message is not repeated after its handler has committed") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["receive"] = [](puppet& self, context& ctx, std::uint64_t number) -> task<> {
      co_await self.state_.commit();
      if (number == 1) throw std::runtime_error("too late");
      if (number == 2) co_await ctx.sleep(10s);
    };
    for (const std::uint64_t number : {0u, 1u, 2u, 0u}) cluster.run("ann", "send", number);
    sim.wait(2s);
    sim.kill(0);
    sim.restart(0);
    sim.wait(30s);
    sim.check(cluster.count_of("shop") == 4 && cluster.count_dead_letters() == 2, "two are dead letters");
  });
}

TEST_CASE("messages take effect once and in order under random faults, while some attempts fail" *
          doctest::test_suite("slow")) {
  simulate(8, [](simulation& sim) {
    const puppet_cluster cluster(sim, 3, {.actors = {.max_attempts = 0, .max_backoff = 1s}});
    auto& attempts = sim.make_fixture<int>(0);
    cluster.script["send"] = [](puppet& self, context& ctx, std::uint64_t sender) -> task<> {
      co_return self.send_message(
          ctx.client<Puppet>().run("shop", "receive", 1000 * sender + self.state_->tally.count - 1));
    };
    cluster.script["receive"] = [&attempts](puppet& self, context&, std::uint64_t) -> task<> {
      if (++attempts % 11 == 0) throw std::runtime_error("not now");
      self.history_.append(self.state_->tally);
      co_return;
    };
    sim.start_faults();
    sim.run(3, [&](std::size_t sender) -> task<> {
      const auto puppets = cluster.stub();
      const auto key = std::to_string(sender);
      for (int i = 0; i < 40; ++i, co_await troupe::sleep(300ms))
        (void)co_await puppets.run(key, "send", sender).result();
    });
    sim.stop_faults();
    sim.wait(45s);
    const auto received = received_by_shop(cluster);
    for (std::uint64_t sender = 0; sender < 3; ++sender) {
      auto own = received;
      std::erase_if(own, [&](auto number) { return number / 1000 != sender; });
      sim.check(own == numbers_from(1000 * sender, cluster.count_of(std::to_string(sender))),
                "none is lost or moved");
    }
  });
}

TEST_CASE("a peer cannot deliver a message, and the handler sees the node that sent it") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 3);
    auto& senders = sim.make_fixture<std::vector<std::string>>();
    auto& callers = sim.make_fixture<std::vector<std::string>>();
    cluster.script["send"] = [&senders](puppet& self, context& ctx, std::uint64_t) -> task<> {
      senders.push_back(self.host);
      co_return self.send_message(ctx.client<Puppet>().run("shop", "receive", 0));
    };
    cluster.script["receive"] = [&callers](puppet&, context& ctx, std::uint64_t) -> task<> {
      co_return callers.push_back(ctx.caller());
    };
    for (int i = 0; i < 10; ++i, sim.wait(100ms)) cluster.run(std::to_string(i), "send");
    sim.check(callers == senders, "the caller is the sender's node");

    auto& status = sim.make_fixture<troupe::code>(troupe::code::ok);
    cluster.script["forge"] = [&](puppet& self, context& ctx, std::uint64_t) -> task<> {
      const auto& method = PuppetService::descriptor().methods[0];
      auto forged = troupe::router::outgoing_call::make();
      forged->init({"popular.Puppet", method.interface_id, method.ordinal}, method.name);
      forged->params().initAs<zero_copy::Puppet::RunParams>().setKey("shop");
      forged->spec.policy = PuppetService::descriptor().policy;
      forged->spec.affinity = method.affinity(forged->params().asReader());
      forged->envelope().set_deduplication(
          {.delivery = 1, .sender_node = self.host, .sender_principal = "node:other"});
      troupe::call<void> request({std::move(forged), troupe::detail::context_access::channel(ctx)});
      const auto reply = co_await std::move(request).result();
      if (status != troupe::code::permission_denied) status = reply.error().code;
    };
    for (int i = 0; i < 10; ++i) cluster.run(std::to_string(i), "forge");
    sim.check(status == troupe::code::permission_denied && cluster.count_of("shop") == 10,
              "a forged delivery is denied");
  });
}

TEST_CASE("a failed call that the handler does not catch rolls back its state, items and messages") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["decline"] = [](puppet&, context& ctx, std::uint64_t) -> task<> {
      co_return ctx.fail(troupe::code::not_found, "no card");
    };
    cluster.script["pay"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
      self.items_.put(1, {});
      self.send_message(ctx.actor<Puppet>("warehouse").run("", 0));
      co_await ctx.actor<Puppet>("bank").run("decline", 0);
    };
    const auto order = sim.actor<Puppet>("order");
    CHECK(order.run("pay", 0).result().wait().error().code == troupe::code::not_found);
    sim.wait(5s);
    CHECK(order.read().wait().count + order.countItems().wait() + cluster.count_of("warehouse") == 0);
  });
}

TEST_CASE("calls and messages with an empty or overlong key are rejected") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["send"] = [](puppet& self, context& ctx, std::uint64_t size) -> task<> {
      co_return self.send_message(ctx.actor<Puppet>(std::string(size, 'k')).run("", 0));
    };
    const auto code_of = [](auto call) { return std::move(call).result().wait().error().code; };
    for (const std::size_t size : {0, 1025}) {
      const auto actor = sim.actor<Puppet>(std::string(size, 'k'));
      for (const auto code : {code_of(actor.run("", 0)), code_of(actor.read()), code_of(actor.peek()),
                              code_of(actor.watch()), code_of(cluster.stub().run("sender", "send", size))})
        CHECK(code == troupe::code::invalid_argument);
    }
    cluster.run("sender", "send", 1024);
  });
}

TEST_CASE("a dead letter is logged and counted only once it is durable") {
  simulate(1, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 1);
    cluster.script["receive"] = [](puppet&, context& ctx, std::uint64_t) -> task<> {
      co_return ctx.fail(troupe::code::not_found, "no such order");
    };
    store.hold_next_commit("shop");
    cluster.run("ann", "send");
    sim.wait(500ms);
    CHECK(!cluster.has_logged("is a dead letter"));
    store.held.on_done(storage::save_result::conflict);
    sim.wait(5s);
    CHECK(cluster.has_logged("is a dead letter after attempt 1"));
    CHECK(troupe::test::service_metrics_of(sim[0], "popular.Puppet").count("actor_dead_letters") == 1);
  });
}

TEST_CASE("a message whose commits always fail blocks no other sender, and is not given up") {
  simulate(2, [](simulation& sim) {
    auto& store = count_traffic(sim);
    const puppet_cluster cluster(sim, 1, {.actors = {.max_attempts = 1}});
    cluster.script["receive"] = [](puppet& self, context&, std::uint64_t size) -> task<> {
      co_return self.notes_.put(static_cast<int>(size), std::string(size, 'x'));
    };
    store.intercept = [](const counting_store::commit& next) {
      const bool is_large = std::ranges::any_of(
          next.update.entries, [](const auto& entry) { return entry.bytes.size() > 10'000; });
      if (is_large) next.fail();
      return is_large;
    };
    cluster.run("ann", "send", 20'000);
    cluster.run("bob", "send", 1);
    sim.wait(20s);
    CHECK(cluster.count_of("shop") == 1);
    store.intercept = nullptr;
    sim.wait(15s);
    CHECK(cluster.count_of("shop") == 2);
  });
}

TEST_CASE("reminders and delayed messages are punctual on idle nodes, also if their clocks are an hour off" *
          doctest::test_suite("slow")) {
  for (const troupe::duration idle_timeout : {100ms, 2500ms, 60'000ms})
    simulate(1, [&](simulation& sim) {
      const puppet_cluster cluster(sim, 2, {.actors = {.idle_timeout = idle_timeout}});
      auto& handled = sim.make_fixture<int>(0);
      cluster.script["receive"] = cluster.script["reminder"] =
          [&handled](puppet&, context&, std::uint64_t) -> task<> { co_return void(++handled); };
      cluster.script["remind"] = [](puppet& self, context&, std::uint64_t seconds) -> task<> {
        co_return self.set_reminder("soon", {.delay = seconds * 1s});
      };
      cluster.script["delay"] = [](puppet& self, context& ctx, std::uint64_t seconds) -> task<> {
        co_return self.send_message(ctx.client<Puppet>().run("shop", "receive", 0), seconds * 1s);
      };
      sim.skew_clock(0, 1h), sim.skew_clock(1, -1h);
      sim.restart(0);
      for (const std::string step : {"remind", "delay"})
        for (const unsigned seconds : {1u, 3u, 6u, 7u, 13u}) {
          INFO(step, " after ", seconds, " s");
          sim.wait(8s);
          cluster.run(std::to_string(seconds), step, seconds);
          sim.wait(seconds * 1s - 50ms);
          CHECK(handled == 0);
          sim.wait(150ms);
          CHECK(std::exchange(handled, 0) == 1);
        }
    });
}

}  // namespace popular
