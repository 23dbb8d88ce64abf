// Tests the gateway and the monitoring together while their node shuts down.
#include <algorithm>
#include <future>
#include <memory>
#include <string>

#include <doctest/doctest.h>

#include "components/monitoring/collector.hpp"
#include "core/api/lab.hpp"
#include "support/raw_http.hpp"

using namespace troupe;

TEST_CASE("a draining node rejects new clients but still serves probes, serves metrics and exports spans") {
  bool uses_gateway = false;
  SUBCASE("the drain waits for a call through the gateway") { uses_gateway = true; }
  SUBCASE("the drain waits for a request from another node") {}
  const auto sampled_trace = *trace_context::parse("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01");
  fake_collector collector;
  auto options = lab::options_of("traced-1");
  options.gateway.listen = options.gateway.metrics_listen = "127.0.0.1:0";
  options.gateway.otlp_endpoint = collector.url();
  node server(options);
  const auto handler_state = std::make_shared<lab::bench_state>();
  lab::host_bench(server, handler_state);
  server.mark_ready();
  node caller(lab::options_of("caller", {lab::address_of(server)}));
  auto succeeded = std::async(std::launch::async, [&] {
    if (!uses_gateway)
      return static_cast<bool>(
          caller.client<lab::Bench>().hold().parent_trace(sampled_trace).result().wait());
    return raw_http::get(*server.gateway_address(), "/lab.Bench/hold",
                         {"traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"})
               .status == 200;
  });
  REQUIRE(lab::eventually([&] { return handler_state->executed == 1; }));
  auto stopped = std::async(std::launch::async, [&] { server.stop(); });
  CHECK(lab::eventually([&] { return raw_http::refuses_connections(*server.gateway_address()); }));
  const auto& port = *server.metrics_address();
  CHECK(raw_http::get(port, "/ready/lab.Bench").status == 503);
  CHECK(raw_http::get(port, "/ready").status == 503);
  CHECK(raw_http::get(port, "/live").status == 200);
  CHECK(raw_http::get(port, "/metrics").status == 200);
  handler_state->release = true;
  CHECK(succeeded.get());
  stopped.get();
  const auto spans = collector.spans();
  CHECK(std::count_if(spans.begin(), spans.end(), [](const auto& span) {
          return span.at("name") == "lab.Bench/hold" && span.at("kind") == 2;
        }) == 1);
}
