// Runs examples/shop on three nodes of a test cluster. A test can replace the cart and inventory services.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include <troupe/testing/simulation.hpp>

#include "shop/cart.hpp"
#include "shop/inventory.hpp"
#include "shop/office.hpp"
#include "shop/payment.hpp"

namespace troupe::test {

template <class Cart = shop::cart_service, class Inventory = shop::inventory_service>
client<shop::Cart> start_shop(testing::cluster& cluster) {
  cluster.add("inventory", 1, [](node& server) {
    server.host<Inventory>({}, server.client<shop::Catalog>());
    server.host<shop::risk_service>();
  });
  cluster.add("payment", 1, [](node& server) {
    server.host<shop::payment_service>({}, server.client<shop::Risk>());
    server.host<shop::catalog_service>();
  });
  return cluster.host<Cart>(1, testing::client_of<shop::Inventory>, testing::client_of<shop::Payment>,
                            testing::node_name);
}

/// Runs concurrent users who each buy one tea about once per second. Returns the number of successful
/// purchases.
inline unsigned run_shoppers(testing::cluster& cluster, std::size_t user_count, int purchases_per_user) {
  const auto cart = cluster.client<shop::Cart>();
  const shop::Item tea{.name = "tea"};
  unsigned bought = 0;
  cluster.run(user_count, [&](std::size_t user_index) -> task<> {
    const auto user = "user-" + std::to_string(user_index);
    for (int i = 0; i < purchases_per_user; ++i) {
      co_await troupe::sleep(cluster.random.below(2000) * 1ms);
      (void)co_await cart.add(user, tea).result();
      const auto paid = co_await cart.checkout(user).result();
      if (paid) ++bought;
    }
  });
  return bought;
}

/// A risk service that accepts every charge and runs a handler that the test supplies.
class scripted_risk final : public shop::RiskService {
 public:
  using script = std::function<task<>(context&, std::uint64_t cents)>;
  explicit scripted_risk(script handler) : handler_(std::move(handler)) {}

  task<bool> assess(context& ctx, std::uint64_t cents) override {
    co_await handler_(ctx, cents);
    co_return true;
  }

 private:
  script handler_;
};

}  // namespace troupe::test
