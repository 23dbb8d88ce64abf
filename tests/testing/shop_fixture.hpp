// examples/shop on three nodes, with any of its services replaced.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include <troupe/testing/simulate.hpp>

#include "shop/cart.hpp"
#include "shop/inventory.hpp"
#include "shop/office.hpp"
#include "shop/payment.hpp"

namespace troupe::test {

template <class Cart = shop::cart_service, class Inventory = shop::inventory_service>
client<shop::Cart> open_shop(testing::cluster& in) {
  in.add("inventory", 1, [](node& on) {
    on.host<Inventory>({}, on.client<shop::Catalog>());
    on.host<shop::risk_service>();
  });
  in.add("payment", 1, [](node& on) {
    on.host<shop::payment_service>({}, on.client<shop::Risk>());
    on.host<shop::catalog_service>();
  });
  return in.host<Cart>(1, testing::client_of<shop::Inventory>, testing::client_of<shop::Payment>,
                       testing::node_name);
}

/// Each user buys a tea so often, about once a second. Gives the number of purchases that succeeded.
inline unsigned go_shopping(testing::cluster& in, std::size_t users, int times) {
  const auto cart = in.client<shop::Cart>();
  unsigned bought = 0;
  in.run(users, [&](std::size_t number) -> task<> {
    const auto user = "user-" + std::to_string(number);
    for (int i = 0; i < times; ++i) {
      co_await in.sleep(in.random.below(2000) * 1ms);
      (void)co_await cart.add([&](auto to) {
        to.setUser(user);
        to.initItem().setName("tea");
      });
      const auto paid = co_await cart.checkout(user);
      if (paid) ++bought;
    }
  });
  return bought;
}

/// Does what the test says, and accepts.
class scripted_risk final : public shop::RiskService {
 public:
  using script = std::function<task<>(context&, std::uint64_t cents)>;
  explicit scripted_risk(script what) : what_(std::move(what)) {}

  task<> assess(context& ctx, AssessParams::Reader params, AssessResults::Builder results) override {
    results.setAccepted(true);
    return what_(ctx, params.getCents());
  }

 private:
  script what_;
};

}  // namespace troupe::test
