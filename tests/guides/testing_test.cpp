// The code and the claims of framework/docs/guides/testing.md and concepts/threading.md.
#include <cstddef>
#include <cstdint>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "testing.troupe.hpp"

namespace guides::testing {

using namespace std::chrono_literals;

/// Has a deliberate bug: concurrent purchases overwrite each other's count.
class racy_shop : public ShopService {
 public:
  explicit racy_shop(troupe::client<Payment> payment) : payment_(std::move(payment)) {}

  troupe::task<> buy(troupe::context& ctx) override {
    const auto sold_before = sold_;
    co_await payment_.charge(ctx);  // other handlers run here
    sold_ = sold_before + 1;        // bug: sold_ may have changed
  }

  troupe::task<std::uint32_t> sold(troupe::context&) override { co_return sold_; }

 private:
  troupe::client<Payment> payment_;
  std::uint32_t sold_ = 0;
};

class shop_service final : public racy_shop {
 public:
  using racy_shop::racy_shop;

  troupe::task<> buy(troupe::context& ctx) override {
    const auto guard = co_await mutex_.lock();
    co_await racy_shop::buy(ctx);
  }

 private:
  troupe::async_mutex mutex_;
};

struct accepting_payment final : PaymentService {
  troupe::task<> charge(troupe::context& ctx) override { co_await ctx.sleep(50ms); }
};

struct declining_payment final : PaymentService {
  troupe::task<> charge(troupe::context& ctx) override {
    co_return ctx.fail(troupe::code::aborted, "insufficient funds");
  }
};

TEST_CASE("the shop responds after a replica crashes") {
  troupe::testing::cluster cluster;
  const auto shop = cluster.host<shop_service>(3, troupe::testing::client_of<Payment>);
  cluster.kill(0);
  CHECK(shop.sold().wait() == 0);
}

TEST_CASE("a purchase fails if the payment is declined") {
  troupe::testing::cluster cluster;
  cluster.host<declining_payment>();
  const auto shop = cluster.host<shop_service>(1, troupe::testing::client_of<Payment>);
  CHECK(shop.buy().result().wait().error().code == troupe::code::aborted);
}

template <class Service>
void buy_concurrently(troupe::testing::simulation& sim) {
  sim.host<accepting_payment>();
  const auto shop = sim.host<Service>(1, troupe::testing::client_of<Payment>);
  std::uint32_t bought = 0;
  sim.run(3, [&](std::size_t /*user*/) -> troupe::task<> {
    co_await troupe::sleep(sim.random.below(500) * 1ms);
    const auto reply = co_await shop.buy().result();
    if (reply) ++bought;
  });
  const auto sold = shop.sold().wait();
  sim.check(sold == bought, "every purchase is counted");
}

TEST_CASE("testing: a simulation finds a lost update and replays it, and a mutex fixes it") {
  const auto found = troupe::testing::simulate(100, buy_concurrently<racy_shop>);
  REQUIRE_FALSE(found);
  CHECK(found.run.failure.value_or("").ends_with("every purchase is counted"));
  const auto replayed = troupe::testing::replay(found.plan, buy_concurrently<racy_shop>);
  CHECK(replayed.run.steps == found.run.steps);
  CHECK(troupe::testing::simulate(found.seeds_run, buy_concurrently<shop_service>));
}

}  // namespace guides::testing
