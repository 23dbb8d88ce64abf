// The whole shop in one process.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <doctest/doctest.h>

#include "client.hpp"
#include "services.hpp"

/// Counts by awaiting.
class patient_desk final : public stock::DeskService {
  static troupe::task<int> one() { co_return 1; }
  troupe::task<> priceOf(troupe::context&, PriceOfParams::Reader, PriceOfResults::Builder results) override {
    std::int64_t cents = 0;
    while (cents < 300'000) cents += co_await one();
    results.initPrice().setCents(cents);
  }
};

TEST_CASE("a handler awaits as many tasks as it likes, without optimisation as well") {
  troupe::node node({.cluster = "test", .log = {.level = "error"}});
  node.host<patient_desk>();
  const auto price = node.client<stock::Desk>().priceOf("plums").wait();
  REQUIRE(price);
  CHECK(price->getPrice().getCents() == 300'000);
}

TEST_CASE("an order costs what its items cost, and what is not there is said") {
  troupe::node node({.cluster = "test", .log = {.level = "error"}});
  node.host<stock_desk>();
  node.host<bills_desk>();
  node.host<orders_desk>({}, node.client<stock::Desk>(), node.client<bills::Desk>());
  node.mark_ready();
  const auto address = troupe::to_string(node.address());
  CHECK(place_order(address, "ann", {"apples", "pears"}) == 300);
  CHECK_THROWS_WITH(place_order(address, "ann", {"plums"}), doctest::Contains("there are no plums"));
}
