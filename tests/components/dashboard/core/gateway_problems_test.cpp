// Tests of the problems that the dashboard reports for the requests that gateways reject.
#include <doctest/doctest.h>

#include "fake_cluster.hpp"

namespace troupe::dashboard::test {

TEST_CASE_FIXTURE(cart_cluster, "calls that fail in the gateway show that a service has no replica") {
  for (const auto* const node : {"cart-1", "cart-2", "cart-3"}) leave(node);
  add_nodes("web", 1, "shop.Web");
  run(2s);
  fail_calls("web-1", 30);
  nodes.at("web-1")
      .status.gateway.requests[{"listen", "shop.Cart", "unknown", "503", code::unavailable, "no_replica"}] =
      30;
  run(2s);
  CHECK(problem_titles() == strings{"shop.Cart has no running replica"});
}

TEST_CASE_FIXTURE(cart_cluster, "the rejections of gateways are problems for as long as they last") {
  count_at_gateway(30, code::ok, "completed");
  count_at_gateway(20, code::internal, "upstream");
  count_at_gateway(10, code::resource_exhausted, "stream_limit");
  count_at_gateway(40, code::unauthenticated, "unauthenticated");
  nodes.at("cart-1").status.gateway.closed_connections = {{"connection_limit", 200}, {"idle", 1000}};
  run(2s);
  CHECK(problem_titles() == strings{"Gateways reject 10% of their requests (stream_limit)",
                                    "Gateways drop 20 connections per second",
                                    "Gateways reject 40% of their requests (unauthenticated)"});
  CHECK(view("summary")["gateways"]["errorShare"] == .7);
  CHECK(view("history")["rejected"].back() == 25);
  run(10s);
  CHECK(problem_titles().empty());
  CHECK(view("summary")["gateways"]["requests"].empty());
}

}  // namespace troupe::dashboard::test
