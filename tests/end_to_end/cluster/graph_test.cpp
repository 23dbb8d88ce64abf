// What the command tells of services that call services, on examples/shop.
#include <atomic>
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include <troupe/detail/runtime/blocking.hpp>

#include "desk.hpp"
#include "gateway/http.hpp"

TEST_CASE("a slow service at the last level is found from the first") {
  const desk at;
  const auto url = at.succeeds("up " + at.shop() + " -o json").read().at("http").get<std::string>();
  const auto where = troupe::parse_endpoint(url.substr(std::string("http://").size())).value();
  for (const std::string node : {"office-1", "office-2"})
    at.succeeds("fault " + node + " shop.Catalog --delay 50ms");
  std::atomic<bool> over{false};
  std::thread buying([&] {
    while (!over) {
      (void)http::post(where, "/shop.Cart/add", R"({"user": "ann", "item": {"name": "tea"}})");
      (void)http::post(where, "/shop.Cart/checkout", R"({"user": "ann"})");
    }
  });
  const auto graph = at.troupe("graph -o json");
  over = true;
  buying.join();
  const auto shown = graph.read();
  CHECK(shown.at("criticalPath").dump() == R"(["shop.Cart","shop.Inventory","shop.Catalog"])");
  CHECK(shown.at("calls").size() == 5);

  // Too much to be charged: so it is remembered, and so is the charge, which came after the catalog's delay.
  (void)http::post(where, "/shop.Cart/add", R"({"user": "max", "item": {"name": "kettle", "count": 100}})");
  (void)http::post(where, "/shop.Cart/checkout", R"({"user": "max"})");
  const auto charge = at.succeeds("calls shop.Payment -o json").read().at("calls").at(0);
  CHECK(charge.at("chainAgeMicros").get<double>() >= 50'000);
  const auto told = at.succeeds("explain " + charge.at("name").get<std::string>()).out;
  CHECK_MESSAGE(has(told, "shop.Cart.checkout by gateway-1"), told);
}

TEST_CASE("a fault of the ways between two services is met by their calls, until it is ended") {
  const desk at;
  at.succeeds("up " + at.shop());
  const std::string reserve = R"(call shop.Inventory.reserve '{"orderId": "1"}')";
  for (const std::string node : {"office-1", "office-2"})
    CHECK(has(at.succeeds("fault " + node + " --delay 2s --from 'inventory-*'").out, "inventory-1"));
  CHECK(has(at.troupe(reserve).err, "shop.Inventory.reserve"));
  at.succeeds("call shop.Catalog.quote --timeout 10s {}");
  for (const std::string node : {"office-1", "office-2"}) at.succeeds("fault " + node);
  at.succeeds(reserve + " --timeout 10s");

  at.succeeds("fault office-1 --drop 100");
  REQUIRE(troupe::runtime::poll_until([&] { return has(at.troupe("members --node cart-1").out, "dead"); },
                                      std::chrono::minutes(1), std::chrono::milliseconds(200)));
  at.succeeds("fault office-1");
  CHECK(has(at.troupe("fault office-1 --drop 20 --from nobody").err, "no other member called nobody"));
}
