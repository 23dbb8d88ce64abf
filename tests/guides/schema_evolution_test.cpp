// Tests the code in framework/docs/guides/schema-evolution.md.
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "schema_evolution.troupe.hpp"

namespace guides::schema_evolution {

/// The old release, which does not implement `count`.
class cart_service : public CartService {
 public:
  troupe::task<std::uint32_t> get(troupe::context&, std::string, std::uint32_t limit) override {
    co_return limit;
  }
};

class counting_cart_service final : public cart_service {
 public:
  troupe::task<std::uint32_t> count(troupe::context&, std::string) override { co_return 2u; }
};

TEST_CASE("schema evolution: callers may omit a parameter that has a default value") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    const auto cart = sim.host<cart_service>();
    CHECK(cart.get("ann").wait() == 10);
    CHECK(cart.get("ann", 3).wait() == 3);
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

TEST_CASE("schema evolution: a new method works as soon as one replica implements it") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    const auto cart = sim.host<cart_service>(2);
    const auto before_upgrade = cart.count("ann").result().wait();
    CHECK(before_upgrade.error().code == troupe::code::unimplemented);

    sim.add("upgraded", 1, [](troupe::node& node) { node.host<counting_cart_service>(); });
    for (int i = 0; i < 20; ++i) CHECK(cart.count("ann").wait() == 2);
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

TEST_CASE("schema evolution: a renamed service responds under both names") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    sim.add("cart", 1, [](troupe::node& node) {
      node.host<cart_service>();                       // The new name from the schema, "shop.Basket".
      node.host<cart_service>({.name = "shop.Cart"});  // The old name.
    });
    for (const char* name : {"shop.Basket", "shop.Cart"})
      CHECK(static_cast<bool>(sim[0].client<Cart>(name).get("ann").result().wait()));
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

}  // namespace guides::schema_evolution
