// Tests `troupe bench` on examples/shop.
#include <filesystem>
#include <string>

#include <doctest/doctest.h>

#include "cli_fixture.hpp"

TEST_CASE("a load can be measured per replica") {
  const cli_fixture cli;
  cli.run_ok("up " + cli.shop_path());
  const std::string get = R"(shop.Cart.get '{"user": "user{1..100}"}' --timeout 20s)";
  const auto report =
      cli.run_ok("bench " + get + " --concurrency 4 --calls 300 --expect errors=0 --chart p.svg -o json")
          .as_json();
  CHECK(report.at("calls").get<int>() == 300);
  CHECK(report.at("replicas").size() == 3);
  CHECK(std::filesystem::exists(cli.directory().path() / "p.svg"));

  cli.run_ok("fault cart-2 shop.Cart --fail 100");
  const auto failing = cli.run("bench " + get + " --node cart-2 --calls 3 --expect errors=0 -o json");
  CHECK(failing.exit_code == 1);
  CHECK(failing.as_json().at("replicas").at("cart-2").at("codes").dump() == R"({"INTERNAL":3})");
}
