// Tests that the gateway's metrics show each request and each connection once, as its client saw it.
#include <memory>
#include <sstream>
#include <string>

#include <doctest/doctest.h>

#include "components/gateway/grpc/http2_client.hpp"
#include "core/api/lab.hpp"
#include "gateway/config/options.hpp"
#include "node/admin/http_extensions.hpp"
#include "node/node_access.hpp"
#include "support/contains.hpp"
#include "support/scratch_directory.hpp"

namespace troupe::gateway::counting_test {

struct counted_gateway {
  counted_gateway() {
    lab::host_bench(server, handlers);
    server.mark_ready();
  }
  node_options configure() const {
    auto config = lab::options_of("n");
    directory.write("tokens", "client:web client-0123456789abcdef\n");
    config.gateway.tokens = (directory.path() / "tokens").string();
    config.gateway.allow_anonymous = true;
    config.gateway.listen = config.gateway.metrics_listen = "127.0.0.1:0";
    config.gateway.expose = {"lab.Bench.*", "Expected.*"};
    config.gateway.max_body_bytes = 2000;
    config.gateway.max_streams = 4;
    return config;
  }
  std::string scrape() const { return raw_http::get(*server.metrics_address(), "/metrics").body; }

  /// Waits until the series of `metric` whose labels, without quotes, contain `labels` add up to `expected`.
  void expect(const std::string& metric, const std::string& labels, int expected) const {
    std::string series;
    const bool is_reached = lab::eventually([&] {
      int sum = 0;
      series.clear();
      std::istringstream lines(scrape());
      for (std::string line; std::getline(lines, line);) {
        if (!line.starts_with("troupe_gateway_" + metric + "{")) continue;
        std::erase(line, '"');
        series += line + "\n";
        if (contains(line, labels)) sum += std::stoi(line.substr(line.rfind(' ')));
      }
      return sum == expected;
    });
    REQUIRE_MESSAGE(is_reached, "expected ", expected, " with ", labels, " in\n", series);
  }
  /// Checks that exactly `count` more requests have ended, and that they have `labels`.
  void expect_ended(const std::string& labels, int count = 1) {
    expect("requests_total", labels, count);
    expect("requests_total", "", ended += count);
  }

  std::shared_ptr<lab::bench_state> handlers = std::make_shared<lab::bench_state>();
  scratch_directory directory;
  node server{configure()};
  const endpoint address = *server.gateway_address();
  int ended = 0;
};

TEST_CASE_FIXTURE(counted_gateway, "each response is counted once, by method, status and reason") {
  raw_http::get(address, "/lab.Bench/echo", {"Authorization: Bearer expired"});
  expect_ended("method=echo,status=401,code=UNAUTHENTICATED,reason=unauthenticated");
  raw_http::get(address, "/lab.Bench/echo");
  expect_ended("port=listen,service=lab.Bench,method=echo,status=200,code=OK,reason=completed");
  raw_http::post(address, "/lab.Bench/fail", R"({"how": "application"})");
  expect_ended("method=fail,status=404,code=NOT_FOUND,reason=upstream");
  raw_http::post(address, "/lab.Bench/echo", "{");
  expect_ended("method=echo,status=400,code=INVALID_ARGUMENT,reason=invalid_request");
  raw_http::post(address, "/lab.Bench/echo", std::string(2001, ' '));
  expect_ended("method=echo,status=413,code=RESOURCE_EXHAUSTED,reason=too_large");
  raw_http::send_raw(address, "GET /lab.Bench/echo HTTP/1.0\r\nHost: evil.example\r\n\r\n");
  expect_ended("method=echo,status=421,code=PERMISSION_DENIED,reason=denied");
  raw_http::http2_client(address).call("/lab.Bench/Echo", raw_http::frame(""), {{"grpc-timeout", "1n"}});
  expect_ended("method=echo,status=200,code=DEADLINE_EXCEEDED,reason=timeout");
  raw_http::get(address, "/live");
  expect_ended("service=troupe.Gateway,method=health,status=200");
  raw_http::send_raw(address, "\x01 nonsense\r\n\r\n");
  expect_ended("method=unknown,status=400,code=INVALID_ARGUMENT,reason=malformed");

  expect("connections_accepted_total", "", ended);
  expect("connections_closed_total", "", ended);
  expect("connections_closed_total", "reason=malformed", 1);
  expect("connections", "", 0);
}

TEST_CASE_FIXTURE(counted_gateway,
                  "streams are counted while they are open, and when they are rejected or end") {
  raw_http::http2_client client(address);
  const auto open_stream = [&]() -> auto& {
    auto& stream = client.start("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo");
    REQUIRE(client.run_until([&] { return !stream.headers.empty(); }));
    return stream;
  };
  auto &cancelled = open_stream(), &broken = open_stream();
  expect("streams", "", 2);
  expect("streams_limit", "", 4);
  expect("connections", "", 1);
  client.cancel(cancelled);
  expect_ended("status=200,code=CANCELLED,reason=client_left");
  client.send(broken, raw_http::frame("", 7));
  expect_ended("status=200,code=INTERNAL,reason=invalid_request");
  expect("streams", "", 0);
  while (!open_stream().headers.contains("grpc-status")) continue;
  expect_ended("code=RESOURCE_EXHAUSTED,reason=stream_limit");
}

TEST_CASE_FIXTURE(counted_gateway, "a gRPC client that cancels at its deadline has timed out") {
  raw_http::http2_client client(address);
  // The first two calls wait for a schema lookup, during which `call` could time out.
  for (int i = 0; i < 2; ++i) client.call("/lab.Bench/Echo", raw_http::frame(""));
  auto& call = client.start("/lab.Bench/Echo", {{"grpc-timeout", "1n"}});
  client.call("/lab.Bench/Echo", raw_http::frame(""));  // ensures that `call` has started
  expect_ended("code=OK", 3);
  client.cancel(call);
  expect_ended("status=499,code=DEADLINE_EXCEEDED,reason=timeout");
}

TEST_CASE_FIXTURE(counted_gateway, "a client that leaves before its response is counted") {
  raw_http::connection client(address);
  client.send("GET /lab.Bench/hold HTTP/1.0\r\n\r\n");
  REQUIRE(lab::eventually([&] { return handlers->executed == 1; }));
  client.abort();
  expect_ended("method=hold,status=499,code=CANCELLED,reason=client_left");
  expect("connections_closed_total", "reason=client_left", 1);
  handlers->release = true;
}

TEST_CASE_FIXTURE(counted_gateway,
                  "a service that may still start is unavailable, and its name is no label") {
  for (const char* path : {"/Invented", "/Invented/x", "/grpc.Invented/x", "/lab.Bench/xInvented"})
    raw_http::get(address, path);
  expect_ended("service=unknown,method=unknown,status=404,code=NOT_FOUND,reason=no_route", 4);
  for (const char* path : {"/other.Invented/x", "/lab.Invented/x", "/Expected/x"})
    raw_http::get(address, path);
  expect_ended("service=unknown,method=unknown,status=503,code=UNAVAILABLE,reason=no_replica", 3);
  CHECK_FALSE(contains(scrape(), "Invented"));
}

TEST_CASE_FIXTURE(counted_gateway, "at an outbound port, any service may still start") {
  auto listener = net::listen_tcp(parse_endpoint("127.0.0.1:0").value()).value();
  raw_http::http2_client client(listener.bound);
  const auto port =
      start_gateway(node_access(server).managed(), std::move(listener), outbound_options({}, 1000));
  auto& call = client.call("/lab.Bnech/Echo", raw_http::frame(""));
  CHECK(call.headers["grpc-status"] == "14");
  CHECK(contains(call.headers["grpc-message"], "did you mean 'lab.Bench'"));
  metric_set metrics;
  port->collect_metrics(metrics);
  CHECK(metrics.at("gateway_requests").begin()->first.front().second == "outbound");
}

TEST_CASE_FIXTURE(counted_gateway, "the dashboard names a service that has left before its first call") {
  auto config = lab::options_of("edge", {lab::address_of(server)});
  config.gateway.listen = "127.0.0.1:0";
  node edge(config);
  edge.mark_ready();
  REQUIRE(lab::eventually([&] { return edge.members().size() == 2; }));
  server.stop();
  CHECK(lab::eventually([&] {
    return raw_http::get(*edge.gateway_address(), "/lab.Bench/echo").status == 503 &&
           contains(raw_http::get(*edge.gateway_address(), "/api/dashboard/summary").body,
                    "lab.Bench has no running replica");
  }));
}

}  // namespace troupe::gateway::counting_test
