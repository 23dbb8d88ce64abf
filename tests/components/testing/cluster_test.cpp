// Tests `testing::cluster`. Most cases run twice, in the simulator and on real nodes in real time, because
// the API must behave the same in both.
#include <atomic>
#include <iostream>
#include <sstream>

#include <doctest/doctest.h>

#include "components/testing/shop_fixture.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

void run_simulated_and_real(const std::function<void(testing::cluster&)>& test_body) {
  CHECK(testing::simulate(10, test_body));
  testing::cluster real_cluster;
  INFO(real_cluster);
  test_body(real_cluster);
}

auto assess(testing::cluster& cluster, std::size_t caller, std::size_t target, duration timeout = 10s) {
  return cluster[caller]
      .client<shop::Risk>()
      .assess(1)
      .to_node(cluster[target].self().node)
      .timeout(timeout)
      .result()
      .wait();
}

member_state observed_state(testing::cluster& cluster, std::size_t observer, std::size_t subject) {
  for (const auto& member : cluster[observer].members())
    if (member.name == cluster.name(subject)) return member.state;
  return member_state::dead;
}

}  // namespace

TEST_CASE("a service responds while one replica is partitioned and another is killed") {
  run_simulated_and_real([](testing::cluster& cluster) {
    const auto risk = cluster.host<shop::risk_service>(3);
    CHECK(cluster.name(2) == "risk-3");
    cluster.partition({0}, {1, 2});
    cluster.kill(1);
    CHECK(risk.assess(1).timeout(10s).result().wait().succeeded());
    CHECK(!assess(cluster, 0, 2, 100ms).succeeded());
    cluster.heal();
    cluster.restart(1);
    CHECK(cluster.eventually([&] { return assess(cluster, 0, 1).succeeded(); }, 30s));
  });
}

TEST_CASE("a killed node is declared dead and a drained node is marked as left") {
  run_simulated_and_real([](testing::cluster& cluster) {
    cluster.host<shop::risk_service>(4);
    cluster.drain(3);
    cluster.kill(2);
    REQUIRE(cluster.eventually([&] { return cluster.has_converged(); }, 60s));
    CHECK(observed_state(cluster, 0, 2) == member_state::dead);
    CHECK(observed_state(cluster, 0, 3) == member_state::left);
  });
}

TEST_CASE("network traffic can be delayed or dropped in one direction") {
  std::atomic<int> executed = 0;
  run_simulated_and_real([&](testing::cluster& cluster) {
    cluster.host<scripted_risk>(2, [&](context&, std::uint64_t) -> task<> { co_return void(++executed); });
    cluster.impair(0, 1, {.delay = 80ms});
    for (int i = 0; i < 2; ++i) {
      const auto start_time = cluster.now();
      CHECK(assess(cluster, 0, 1).succeeded());
      CHECK(cluster.now() - start_time >= 80ms);
    }
    cluster.heal();
    cluster.cut(1, 0);
    executed = 0;
    CHECK(!assess(cluster, 0, 1, 2s).succeeded());
    CHECK(cluster.eventually([&] { return executed > 0; }));
  });
}

TEST_CASE("a frozen node executes a pending call if it is thawed but not if it is killed") {
  std::atomic<int> executed = 0;
  run_simulated_and_real([&](testing::cluster& cluster) {
    const auto risk = cluster.host<scripted_risk>(
        1, [&](context&, std::uint64_t) -> task<> { co_return void(++executed); });
    REQUIRE(risk.assess(1).timeout(10s).result().wait().succeeded());
    for (const bool thaws : {true, false}) {
      cluster.freeze(0);
      executed = 0;
      cluster.run(2, [&](std::size_t user) -> task<> {
        if (user == 0) {
          const auto reply = co_await risk.assess(1).timeout(thaws ? 10s : 300ms).result();
          CHECK(reply.succeeded() == thaws);
          co_return;
        }
        co_await troupe::sleep(50ms);
        CHECK(executed == 0);
        thaws ? cluster.thaw(0) : cluster.kill(0);
      });
      CHECK((executed > 0) == thaws);
    }
  });
}

TEST_CASE("a client can be created before its service and outlives the nodes that it knew") {
  run_simulated_and_real([](testing::cluster& cluster) {
    const auto risk = cluster.client<shop::Risk>();
    cluster.host<shop::risk_service>();
    cluster.kill(0);
    cluster.host<shop::risk_service>();
    CHECK(risk.assess(1).timeout(10s).result().wait().succeeded());
  });
}

TEST_CASE("a dependency can be faked and each node's log can be read separately") {
  struct declining_payment : shop::PaymentService {
    task<std::string> charge(context&, std::string, std::uint64_t, std::string) override {
      throw application_error(code::aborted, "no funds");
    }
  };
  CHECK(testing::simulate(1, [](testing::cluster& cluster) {
    cluster.host<declining_payment>();
    cluster.host<shop::catalog_service>();
    cluster.host<shop::inventory_service>(1, testing::client_of<shop::Catalog>);
    cluster.host<shop::cart_service>(1, testing::client_of<shop::Inventory>,
                                     testing::client_of<shop::Payment>, "cart");
    CHECK(run_shoppers(cluster, 1, 1) == 0);
    CHECK(cluster.log("cart-*").find("rolling back order") != std::string::npos);
    CHECK(cluster.log("payment-1").find("rolling back order") == std::string::npos);
  }));
}

TEST_CASE("invalid operations throw descriptive errors and user exceptions propagate") {
  run_simulated_and_real([](testing::cluster& cluster) {
    cluster.host<shop::risk_service>();
    CHECK_THROWS_WITH(cluster.cut(0, 3),
                      "node index 3 is out of range: the cluster has 1 nodes, indexed from 0");
    CHECK_THROWS_WITH(cluster.add("bad", 1, [](node&) { throw std::runtime_error("no"); }), "no");
    CHECK_THROWS_WITH(cluster.freeze(1), "bad-1 is not running; restart it first");
    CHECK_THROWS_WITH(cluster.run(2,
                                  [&](std::size_t user) -> task<> {
                                    co_await troupe::sleep(user == 0 ? 1ms : 1h);
                                    throw std::runtime_error("mine");
                                  }),
                      "mine");
    CHECK(!cluster.eventually([] { return false; }, 20ms));
    cluster.freeze(0);  // the cluster must shut down even with a frozen node
  });
}

TEST_CASE("the cluster prints its log only if the test has failed") {
  for (const bool fails : {false, true}) {
    std::ostringstream captured;
    auto* const original_buffer = std::cerr.rdbuf(captured.rdbuf());
    {
      testing::cluster cluster;
      cluster.has_failed = [fails] { return fails; };
      cluster.host<shop::risk_service>();
    }
    std::cerr.rdbuf(original_buffer);
    CHECK((captured.str().find("risk-1") != std::string::npos) == fails);
  }
}

TEST_CASE("only idempotent calls are retried from a connection that stays silent while new ones work") {
  CHECK(testing::simulate(10, [](testing::simulation& cluster) {
    cluster.add("caller", 1, [](node&) {});
    cluster.host<shop::payment_service>(1, testing::client_of<shop::Risk>);
    const auto payment = cluster[0].client<shop::Payment>();
    REQUIRE(payment.report().result().wait());
    auto& outcomes = cluster.make_fixture<std::vector<std::string>>();
    const auto record_as = [&outcomes](const std::string& method) {
      return [&outcomes, method](auto reply) {
        outcomes.push_back(method + (reply ? " succeeded" : " failed"));
      };
    };
    cluster.impair(0, 1, {.delay = 1h});
    payment.report().timeout(1min).then(record_as("report"));
    payment.charge("ann", 1, "order").timeout(1min).then(record_as("charge"));
    cluster.wait(50ms);
    // The two requests keep their delay, and block everything behind them on the old connection.
    cluster.impair(0, 1, {.delay = 1ms});
    cluster.wait(5s);
    CHECK(outcomes == std::vector<std::string>{"report succeeded"});
  }));
}
