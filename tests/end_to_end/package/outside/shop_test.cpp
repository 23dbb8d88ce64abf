// Tests the shop with all of its services in one process.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <doctest/doctest.h>

#include "client.hpp"
#include "services.hpp"

/// Awaits 300,000 tasks in a loop, which would overflow the stack if each of them left a frame behind.
class counting_service final : public stock::DeskService {
  static troupe::task<int> one() { co_return 1; }
  troupe::task<common::Money> priceOf(troupe::context&, std::string) override {
    std::int64_t cents = 0;
    while (cents < 300'000) cents += co_await one();
    co_return {.cents = cents};
  }
};

TEST_CASE("a handler can await any number of tasks even in an unoptimized build") {
  troupe::node node({.cluster = "test", .log = {.level = "error"}});
  node.host<counting_service>();
  const auto price = node.client<stock::Desk>().priceOf("plums").wait();
  CHECK(price.cents == 300'000);
}

TEST_CASE("an order costs the sum of its items and an unknown item is an error") {
  troupe::node node({.cluster = "test", .log = {.level = "error"}});
  node.host<stock_service>();
  node.host<billing_service>();
  node.host<order_service>({}, node.client<stock::Desk>(), node.client<bills::Desk>());
  node.mark_ready();
  const auto address = troupe::to_string(node.address());
  CHECK(place_order(address, "ann", {"apples", "pears"}) == 300);
  CHECK_THROWS_WITH(place_order(address, "ann", {"plums"}), doctest::Contains("unknown item: plums"));
}
