// Tests the call graph and network faults on examples/shop, whose services call each other.
#include <atomic>
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include "cli_fixture.hpp"
#include "runtime/blocking.hpp"
#include "support/raw_http.hpp"

TEST_CASE("graph finds the critical path from the entry service to a slow leaf service") {
  const cli_fixture cli;
  const auto url = cli.run_ok("up " + cli.shop_path() + " -o json").as_json().at("http").get<std::string>();
  const auto gateway = troupe::parse_endpoint(url.substr(std::string("http://").size())).value();
  for (const std::string node : {"office-1", "office-2"})
    cli.run_ok("fault " + node + " shop.Catalog --delay 50ms");
  std::atomic<bool> stop{false};
  std::thread buyer([&] {
    while (!stop) {
      (void)raw_http::post(gateway, "/shop.Cart/add", R"({"user": "ann", "item": {"name": "tea"}})");
      (void)raw_http::post(gateway, "/shop.Cart/checkout", R"({"user": "ann"})");
    }
  });
  const auto graph = cli.run("graph -o json");
  stop = true;
  buyer.join();
  const auto report = graph.as_json();
  CHECK(report.at("criticalPath").dump() == R"(["shop.Cart","shop.Inventory","shop.Catalog"])");
  CHECK(report.at("calls").size() == 5);

  // This order exceeds the payment limit, so the charge fails and is recorded. `chainAgeMicros` is the time
  // from the start of the checkout to the start of the charge, so it must include the catalog's 50 ms delay.
  (void)raw_http::post(gateway, "/shop.Cart/add",
                       R"({"user": "max", "item": {"name": "kettle", "count": 100}})");
  (void)raw_http::post(gateway, "/shop.Cart/checkout", R"({"user": "max"})");
  const auto charge = cli.run_ok("calls shop.Payment -o json").as_json().at("calls").at(0);
  CHECK(charge.at("chainAgeMicros").get<double>() >= 50'000);
  const auto explanation = cli.run_ok("explain " + charge.at("name").get<std::string>()).out;
  CHECK_MESSAGE(contains(explanation, "shop.Cart.checkout by gateway-1"), explanation);
}

TEST_CASE("a network fault affects the calls between two services until it is cleared") {
  const cli_fixture cli;
  cli.run_ok("up " + cli.shop_path());
  const std::string reserve = R"(call shop.Inventory.reserve '{"orderId": "1"}')";
  for (const std::string node : {"office-1", "office-2"})
    CHECK(contains(cli.run_ok("fault " + node + " --delay 2s --from 'inventory-*'").out, "inventory-1"));
  CHECK(contains(cli.run(reserve).err, "shop.Inventory.reserve"));
  cli.run_ok("call shop.Catalog.quote --timeout 10s {}");
  for (const std::string node : {"office-1", "office-2"}) cli.run_ok("fault " + node);
  cli.run_ok(reserve + " --timeout 10s");

  cli.run_ok("fault office-1 --drop 100");
  REQUIRE(troupe::runtime::poll_until([&] { return contains(cli.run("members --node cart-1").out, "dead"); },
                                      std::chrono::minutes(1), std::chrono::milliseconds(200)));
  cli.run_ok("fault office-1");
  CHECK(contains(cli.run("fault office-1 --drop 20 --from nobody").err,
                 "no other member whose name matches 'nobody'"));
}
