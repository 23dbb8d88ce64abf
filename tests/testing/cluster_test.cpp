// What a cluster promises holds in real time and in a simulation alike.
#include <atomic>
#include <iostream>
#include <sstream>

#include <doctest/doctest.h>

#include "testing/shop_fixture.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

void in_both(const std::function<void(testing::cluster&)>& what) {
  CHECK(testing::simulate(10, what));
  testing::cluster real;
  INFO(real);
  what(real);
}

auto assess(testing::cluster& in, std::size_t from, std::size_t at, duration limit = 10s) {
  return in[from].client<shop::Risk>().assess(1).to_node(in[at].self().node).timeout(limit).wait();
}

membership::state state_seen(testing::cluster& in, std::size_t by, std::size_t of) {
  for (const auto& each : in[by].members())
    if (each.name == in.name(of)) return each.state;
  return membership::state::dead;
}

}  // namespace

TEST_CASE("a service answers while one replica is cut off and another is killed") {
  in_both([](testing::cluster& in) {
    const auto risk = in.host<shop::risk_service>(3);
    CHECK(in.name(2) == "risk-3");
    in.partition({0}, {1, 2});
    in.kill(1);
    CHECK(risk.assess(1).timeout(10s).wait());
    CHECK(!assess(in, 0, 2, 100ms));
    in.heal();
    in.restart(1);
    CHECK(in.eventually([&] { return assess(in, 0, 1); }, 30s));
  });
}

TEST_CASE("one that is killed is found dead, and one that is drained has left") {
  in_both([](testing::cluster& in) {
    in.host<shop::risk_service>(4);
    in.drain(3);
    in.kill(2);
    REQUIRE(in.eventually([&] { return in.has_converged(); }, 60s));
    CHECK(state_seen(in, 0, 2) == membership::state::dead);
    CHECK(state_seen(in, 0, 3) == membership::state::left);
  });
}

TEST_CASE("a way is delayed, or cut, in one direction") {
  std::atomic<int> executed = 0;
  in_both([&](testing::cluster& in) {
    in.host<scripted_risk>(2, [&](context&, std::uint64_t) -> task<> { co_return void(++executed); });
    in.impair(0, 1, {.delay = 80ms});
    for (int i = 0; i < 2; ++i) {
      const auto began = in.now();
      CHECK(assess(in, 0, 1));
      CHECK(in.now() - began >= 80ms);
    }
    in.heal();
    in.cut(1, 0);
    executed = 0;
    CHECK(!assess(in, 0, 1, 2s));
    CHECK(in.eventually([&] { return executed > 0; }));
  });
}

TEST_CASE("a frozen node answers when it thaws, and never where it is killed") {
  std::atomic<int> executed = 0;
  in_both([&](testing::cluster& in) {
    const auto risk =
        in.host<scripted_risk>(1, [&](context&, std::uint64_t) -> task<> { co_return void(++executed); });
    REQUIRE(risk.assess(1).timeout(10s).wait());
    for (const bool thaws : {true, false}) {
      in.freeze(0);
      executed = 0;
      in.run(2, [&](std::size_t user) -> task<> {
        if (user == 0) {
          const auto reply = co_await risk.assess(1).timeout(thaws ? 10s : 300ms);
          CHECK(static_cast<bool>(reply) == thaws);
          co_return;
        }
        co_await in.sleep(50ms);
        CHECK(executed == 0);
        thaws ? in.thaw(0) : in.kill(0);
      });
      CHECK((executed > 0) == thaws);
    }
  });
}

TEST_CASE("a stub is made before its service, and outlives all nodes that it knew") {
  in_both([](testing::cluster& in) {
    const auto risk = in.client<shop::Risk>();
    in.host<shop::risk_service>();
    in.kill(0);
    in.host<shop::risk_service>();
    CHECK(risk.assess(1).timeout(10s).wait());
  });
}

TEST_CASE("a neighbour is faked, and each node's log is kept") {
  struct declining : shop::PaymentService {
    task<> charge(context& ctx, ChargeParams::Reader, ChargeResults::Builder) override {
      co_return ctx.fail(code::aborted, "no funds");
    }
  };
  CHECK(testing::simulate(1, [](testing::cluster& in) {
    in.host<declining>();
    in.host<shop::catalog_service>();
    in.host<shop::inventory_service>(1, testing::client_of<shop::Catalog>);
    in.host<shop::cart_service>(1, testing::client_of<shop::Inventory>, testing::client_of<shop::Payment>,
                                "cart");
    CHECK(go_shopping(in, 1, 1) == 0);
    CHECK(in.log("cart-*").find("is given up") != std::string::npos);
    CHECK(in.log("payment-1").find("is given up") == std::string::npos);
  }));
}

TEST_CASE("what cannot be done to a node is said") {
  in_both([](testing::cluster& in) {
    in.host<shop::risk_service>();
    CHECK_THROWS_WITH(in.cut(0, 3), "there is no node 3: this cluster has 1, counted from 0");
    CHECK_THROWS_WITH(in.add("bad", 1, [](node&) { throw std::runtime_error("no"); }), "no");
    CHECK_THROWS_WITH(in.freeze(1), "bad-1 does not run: restart it first");
    CHECK_THROWS_WITH(in.run(2,
                             [&](std::size_t user) -> task<> {
                               co_await in.sleep(user == 0 ? 1ms : 1h);
                               throw std::runtime_error("mine");
                             }),
                      "mine");
    CHECK(!in.eventually([] { return false; }, 20ms));
    in.freeze(0);  // and so it ends
  });
}

TEST_CASE("the log is shown where a test has failed, and only there") {
  for (const bool fails : {false, true}) {
    std::ostringstream shown;
    auto* const before = std::cerr.rdbuf(shown.rdbuf());
    {
      testing::cluster in;
      in.has_failed = [fails] { return fails; };
      in.host<shop::risk_service>();
    }
    std::cerr.rdbuf(before);
    CHECK((shown.str().find("risk-1") != std::string::npos) == fails);
  }
}
