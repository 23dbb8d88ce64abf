// Tests of `troupe::request`, `actor_link` and `node::system`, and some of the code in
// framework/docs/guides/caf.md.
#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <caf/actor_registry.hpp>
#include <caf/all.hpp>
#include <doctest/doctest.h>

#include <troupe/caf.hpp>
#include <troupe/detail/sanitizers.hpp>
#include <troupe/testing/cluster.hpp>
#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "caf.troupe.hpp"

// These tests run on every supported version of CAF, so they use functions that CAF 1.x has deprecated.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

#if TROUPE_CAF_VERSION >= 10000
using typed_adder = caf::typed_actor<caf::result<int>(int, int), caf::result<void>(std::string)>;
#else
using typed_adder = caf::typed_actor<caf::replies_to<int, int>::with<int>, caf::reacts_to<std::string>>;
#endif

namespace guides::caf_actors {

using namespace std::chrono_literals;
using troupe::code;
using script = std::function<troupe::task<>(troupe::context&)>;

caf::behavior adder() {
  return {[](int a, int b) { return a + b; }};
}

/// Never responds, but keeps its promises.
caf::behavior hoarder(caf::event_based_actor* self) {
  return {[self, promises = std::vector<caf::response_promise>()](int) mutable {
    return promises.emplace_back(self->make_response_promise());
  }};
}

/// Keeps itself alive with a delayed message.
caf::behavior ticker(caf::event_based_actor* self) {
  self->send(self, 0);
  return {[self](int) { self->delayed_send(self, 1h, 0); }};
}

class calculator final : public CalculatorService {
 public:
  calculator(caf::actor_system* system, const std::function<void(caf::actor)>& on_spawn)
      : adder_(system->spawn(adder)) {
    on_spawn(adder_);
  }

  troupe::task<int> add(troupe::context& ctx, int a, int b) override {
    const auto sum = co_await troupe::request<int>(ctx, adder_, a, b).result();
    if (sum) co_return *sum;
    ctx.fail(sum.error());
    co_return {};
  }

 private:
  caf::actor adder_;
  troupe::actor_link link_{adder_};
};

class script_runner final : public CalculatorService {
 public:
  explicit script_runner(script body) : body_(std::move(body)) {}
  troupe::task<> run(troupe::context& ctx) override { return body_(ctx); }

 private:
  script body_;
};

/// One node, on which a test runs a coroutine as a handler.
struct single_node {
  troupe::testing::cluster cluster;
  troupe::node& node = cluster[cluster.add("math", 1, [](troupe::node&) {}).front()];
  caf::actor_system& system = node.system();

  auto start(const script& body) {
    node.host<script_runner>({}, body);
    REQUIRE(cluster.eventually([&] { return node.explain("math.Calculator"); }));
    return node.client<Calculator>().run();
  }
  troupe::error failure_of(const caf::actor& actor) {
    const auto reply = start([&](troupe::context& ctx) -> troupe::task<> {
                         const auto value = co_await troupe::request<int>(ctx, actor, 1).result();
                         if (!value) ctx.fail(value.error());
                       })
                           .result()
                           .wait();
    REQUIRE_FALSE(reply);
    return reply.error();
  }
  bool has_actors(std::size_t count) {
    return cluster.eventually([&] { return system.registry().running() == count; });
  }
};

std::future<caf::error> exit_reason_of(const caf::actor& actor) {
  const auto reason = std::make_shared<std::promise<caf::error>>();
  actor->attach_functor([reason](const caf::error& value) { reason->set_value(value); });
  return reason->get_future();
}

bool is_ready(const std::future<caf::error>& future) {
  return future.wait_for(0s) == std::future_status::ready;
}

TEST_CASE_FIXTURE(single_node, "caf: a handler awaits dynamically and statically typed actors") {
  const auto typed = system.spawn([]() -> typed_adder::behavior_type {
    return {[](int a, int b) { return a + b; }, [](const std::string&) {}};
  });
  const auto store = system.spawn([]() -> caf::behavior {
    return {[](caf::get_atom, const std::string& key) { return caf::make_message(caf::ok_atom{}, key); },
            [](caf::put_atom, const std::string&, int) {}};
  });
  const script body = [&](troupe::context& ctx) -> troupe::task<> {
    const auto stored = co_await troupe::request(ctx, store, caf::put_atom{}, "ann", 7).result();
    const auto found =
        co_await troupe::request<caf::ok_atom, std::string>(ctx, store, caf::get_atom{}, "ann").result();
    const auto sum = co_await troupe::request<int>(ctx, typed, 1, 2).result();
    const auto nothing = co_await troupe::request(ctx, typed, "text").result();
    CHECK(stored);
    CHECK(std::get<1>(found.value()) == "ann");
    CHECK(sum.value() == 3);
    CHECK(nothing);
  };
  const auto actors_before = system.registry().running();
  CHECK(start(body).result().wait());
  CHECK(has_actors(actors_before + 1));  // the service
}

TEST_CASE_FIXTURE(single_node, "caf: each way in which a request can fail has its own error") {
  const auto failure_with = [&](auto handler) {
    return failure_of(system.spawn([handler](caf::event_based_actor* self) -> caf::behavior {
      self->set_default_handler(caf::drop);
      self->set_exception_handler([](std::exception_ptr&) -> caf::error { return caf::sec::runtime_error; });
      return {[self, handler](int) { return handler(self); }};
    }));
  };
  SUBCASE("null handle") { CHECK(failure_of({}).code == code::invalid_argument); }
  SUBCASE("dead actor") {
    CHECK(failure_of(system.spawn([] {})).code == code::unavailable);
  }
  SUBCASE("unknown message") {
    const auto actor = system.spawn([](caf::event_based_actor* self) {
      self->set_default_handler(caf::drop);
      return adder();
    });
    CHECK(failure_of(actor).code == code::unimplemented);
  }
  SUBCASE("wrong response type") {
    CHECK(failure_with([](auto*) { return 1.5; }).code == code::internal);
  }
  SUBCASE("exception") {
    CHECK(failure_with([](auto*) -> int { throw std::runtime_error("broken"); }).code == code::internal);
  }
  SUBCASE("error") {
    const auto failure = failure_with([](auto*) { return caf::make_error(caf::sec::cannot_open_file); });
    CHECK(failure.code == code::unknown);
    CHECK(failure.message.find("cannot_open_file") != std::string::npos);
  }
  SUBCASE("dropped promise") {
    CHECK(failure_with([](auto* self) { return self->make_response_promise(); }).code == code::unavailable);
  }
  SUBCASE("crash while the promise is kept") {
    caf::response_promise kept;
    const auto crash = [&kept](auto* self) {
      kept = self->make_response_promise();
      self->quit(caf::sec::runtime_error);
      return kept;
    };
    CHECK(failure_with(crash).code == code::unavailable);
  }
}

TEST_CASE_FIXTURE(single_node, "caf: a request ends at the deadline and leaves no actor behind") {
  const auto actor = system.spawn(hoarder);
  const auto actors_before = system.registry().running();
  std::atomic<code> outcome = code::ok;
  const script body = [&](troupe::context& ctx) -> troupe::task<> {
    // The caller cancels its request when it times out, so ignore that.
    const auto value = co_await troupe::uninterruptible(troupe::request<int>(ctx, actor, 1).result());
    outcome = value.error().code;
    ctx.fail(value.error());
  };
  CHECK_FALSE(start(body).timeout(500ms).result().wait());
  CHECK(cluster.eventually([&] { return outcome == code::deadline_exceeded; }));
  CHECK(has_actors(actors_before + 1));  // the service
}

TEST_CASE_FIXTURE(single_node, "caf: a request ends on cancellation and leaves no actor behind") {
  const auto actor = system.spawn(hoarder);
  const auto actors_before = system.registry().running();
  std::atomic<bool> cancelled = false;
  const script body = [&](troupe::context& ctx) -> troupe::task<> {
    try {
      const auto value = co_await troupe::request<int>(ctx, actor, 1).result();
      ctx.fail(value.error());
    } catch (const troupe::operation_cancelled&) {
      cancelled = true;
    }
  };
  {
    const auto pending = start(body).start([](auto) {});
    REQUIRE(has_actors(actors_before + 2));  // the service and the actor that sends the request
  }
  CHECK(cluster.eventually([&] { return cancelled.load(); }, 5s));
  CHECK(has_actors(actors_before + 1));
}

TEST_CASE("caf: a handler awaits an actor of the application's own actor system") {
  single_node fixture;
  caf::actor_system_config config;
#if TROUPE_HAS_TSAN && TROUPE_CAF_VERSION < 10000
  // ThreadSanitizer cannot see the spinlocks of the default scheduler, because CAF is not instrumented.
  config.set("scheduler.policy", caf::atom("sharing"));
#endif
  caf::actor_system own_system(config);  // its destructor must not wait for the node's threads
  const auto actor = own_system.spawn(adder);
  const script body = [&](troupe::context& ctx) -> troupe::task<> {
    const auto sum = co_await troupe::request<int>(ctx, actor, 1, 2).result();
    CHECK(sum.value() == 3);
  };
  CHECK(fixture.start(body).result().wait());
}

TEST_CASE("caf: if a linked actor dies, calls fail over and the actor is spawned again") {
  troupe::testing::cluster cluster;
  std::promise<caf::actor> first, respawned;
  std::atomic<int> spawns = 0;
  const std::function<void(caf::actor)> on_spawn = [&](caf::actor actor) {
    const auto count = ++spawns;
    if (count != 2) (count == 1 ? first : respawned).set_value(std::move(actor));
  };
  cluster.add("math", 2, [&](troupe::node& node) { node.host<calculator>({}, &node.system(), on_spawn); });
  const auto stub = cluster.client<Calculator>();
  REQUIRE(stub.add(1, 2).result().wait());
  CHECK(spawns == 2);

  caf::anon_send_exit(first.get_future().get(), caf::exit_reason::kill);
  REQUIRE(
      cluster.eventually([&] { return cluster.log().find("its CAF actor exited") != std::string::npos; }));
  for (int i = 0; i < 20; ++i) CHECK(stub.add(i, 1).result().wait());  // `add` is not idempotent

  const auto second_exit = exit_reason_of(respawned.get_future().get());
  CHECK(cluster.eventually([&] { return stub.add(1, 2).to_node(cluster[0].self().node).result().wait(); }));
  cluster.drain(0);
  CHECK(is_ready(second_exit));
  CHECK(spawns == 3);
}

TEST_CASE_FIXTURE(single_node, "caf: stopping a node stops all event-based actors") {
  const auto silent = system.spawn(hoarder);
  const auto waiting = system.spawn(
      [silent](caf::event_based_actor* self) { self->request(silent, caf::infinite, 1).then([](int) {}); });
  const auto busy = system.spawn([](caf::event_based_actor* self) -> caf::behavior {
    self->send(self, 0);
    return {[self](int) { self->send(self, 0); }};
  });
  const auto stubborn = system.spawn([](caf::event_based_actor* self) {
    self->set_exit_handler([self](caf::exit_msg&) { self->spawn(ticker); });
    return adder();
  });
  std::vector<std::future<caf::error>> exits;
  for (const auto& actor : {silent, waiting, busy, stubborn}) exits.push_back(exit_reason_of(actor));
  for (int i = 0; i < 200; ++i) system.spawn(ticker);

  node.stop();
  REQUIRE(system.registry().running() == 0);
  CHECK(exits[0].get() == caf::exit_reason::user_shutdown);
  CHECK(exits[3].get() == caf::exit_reason::kill);
  caf::anon_send(silent, 1);  // The system is usable until the node is destroyed.
  cluster.kill(0);            // The handles outlive the node.
  CHECK(cluster.log().find("stays in memory") == std::string::npos);
}

TEST_CASE_FIXTURE(single_node, "caf: detached, blocking and scoped actors may outlive their node") {
  const auto detached = system.spawn<caf::detached>(adder);
  const auto blocking = system.spawn([](caf::blocking_actor* self) { self->receive([](int) {}); });
  const caf::scoped_actor self(system);
  cluster.drain(0);
  CHECK(cluster.log().find("3 of its actors are still alive") != std::string::npos);
  self->request(detached, caf::infinite, 1, 2)
      .receive([](int sum) { CHECK(sum == 3); }, [](const caf::error&) { FAIL("no response"); });
  self->send(blocking, 1);
  self->send_exit(detached, caf::exit_reason::user_shutdown);
  self->wait_for(blocking, detached);
}

TEST_CASE_FIXTURE(single_node, "caf: a node can be destroyed while a thread that spawned an actor runs on") {
  system.spawn(ticker);
  std::promise<void> spawned, finished;
  std::thread spawner([&] {
    system.spawn(ticker);
    spawned.set_value();
    finished.get_future().wait();
  });
  spawned.get_future().wait();
  cluster.restart(0);  // also shows that the port was released
  finished.set_value();
  spawner.join();
}

TEST_CASE_FIXTURE(single_node, "caf: a node with user actors still waits for its on_pool jobs") {
  std::promise<void> started;
  std::atomic<bool> finished = false;
  const auto job = [&] {
    started.set_value();
    std::this_thread::sleep_for(100ms);
    finished = true;
  };
  start([&](troupe::context&) -> troupe::task<> { co_await troupe::on_pool(job); }).then([](auto) {});
  started.get_future().wait();
  cluster.kill(0);
  CHECK(finished);
}

TEST_CASE_FIXTURE(single_node,
                  "caf: stop() throws in an actor and in an on_pool job instead of deadlocking") {
  const auto stop_node = [this] { CHECK_THROWS_AS(node.stop(), troupe::framework_error); };
  std::promise<void> finished;
  system.spawn([&] {
    stop_node();
    finished.set_value();
  });
  finished.get_future().wait();
  CHECK(start([&](troupe::context&) -> troupe::task<> { co_await troupe::on_pool(stop_node); })
            .result()
            .wait());
}

TEST_CASE("caf: configure_caf adjusts the actor system") {
  troupe::node_options options;
  options.configure_caf = [](caf::actor_system_config& config) {
    caf::put(config.content, "shop.currency", "EUR");
  };
  options.log.level = "warn";
  troupe::node node(options);
  CHECK(caf::get_or(node.system().config(), "shop.currency", "") == "EUR");
}

TEST_CASE("caf: system() fails in a simulation") {
  CHECK(troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    sim.add("math", 1, [](troupe::node& node) { CHECK_THROWS_AS(node.system(), troupe::start_error); });
  }));
}

}  // namespace guides::caf_actors

#pragma GCC diagnostic pop
