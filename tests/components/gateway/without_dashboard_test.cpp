// Tests a program that links troupe::gateway, but not troupe::dashboard.
#include <doctest/doctest.h>

#include <troupe/node.hpp>

#include "support/raw_http.hpp"

TEST_CASE("a gateway without the dashboard's library starts unless its options ask for the dashboard") {
  troupe::node_options options;
  options.listen = options.gateway.listen = "127.0.0.1:0";
  options.log.level = "off";
  CHECK(raw_http::get(*troupe::node(options).gateway_address(), "/").status == 404);
  options.gateway.dashboard = true;
  CHECK_THROWS_WITH_AS(troupe::node{options}, doctest::Contains("link it with troupe::dashboard"),
                       troupe::start_error);
}
