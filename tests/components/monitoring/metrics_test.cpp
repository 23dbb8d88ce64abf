// Tests for the Prometheus metrics and the dedicated metrics port.
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <memory>
#include <sstream>
#include <string>

#include <doctest/doctest.h>

#include "core/api/lab.hpp"
#include "support/raw_http.hpp"
#include "support/skip.hpp"

using namespace troupe;

namespace {

struct metrics_fixture {
  metrics_fixture() {
    lab::host_bench(server, std::make_shared<lab::bench_state>());
    server.mark_ready();
  }
  static node_options metrics_options() {
    auto options = lab::options_of("measured");
    options.gateway.metrics_listen = "127.0.0.1:0";
    return options;
  }
  std::string scrape() const { return raw_http::get(*server.metrics_address(), "/metrics").body; }

  node server{metrics_options()};
};

/// Returns the value of `series` in the scraped text `metrics`, or an empty string if the series is missing.
std::string metric_value(const std::string& metrics, const std::string& series) {
  const auto offset = metrics.find("\n" + series + " ");
  if (offset == std::string::npos) return "";
  const auto begin = offset + series.size() + 2;
  return metrics.substr(begin, metrics.find('\n', begin) - begin);
}

}  // namespace

TEST_CASE_FIXTURE(metrics_fixture,
                  "calls are counted on the client and the server by method and status code") {
  const auto bench = server.client<lab::Bench>();
  for (int i = 0; i < 3; ++i) CHECK(bench.echo("x").result().wait());
  CHECK(!bench.fail("application").result().wait());
  const auto metrics = scrape();
  for (const std::string family : {"client_calls", "server_requests"}) {
    CHECK(metric_value(metrics,
                       "troupe_" + family + R"(_total{service="lab.Bench",method="echo",code="OK"})") == "3");
    CHECK(metric_value(metrics, "troupe_" + family +
                                    R"(_total{service="lab.Bench",method="fail",code="NOT_FOUND"})") == "1");
  }
  for (const std::string family : {"client_call", "server_request"})
    CHECK(metric_value(metrics, "troupe_" + family +
                                    R"(_duration_seconds_count{service="lab.Bench",method="echo"})") == "3");
  CHECK(metric_value(
            metrics,
            R"(troupe_client_attempts_total{service="lab.Bench",replica="measured",outcome="responded"})") ==
        "4");
  CHECK(metric_value(metrics, R"(troupe_members{state="alive"})") == "1");
}

TEST_CASE_FIXTURE(metrics_fixture,
                  "the metrics port accepts any host name but serves only metrics and health probes") {
  const auto& address = *server.metrics_address();
  CHECK(server.gateway_address() == nullptr);
  CHECK(raw_http::send_raw(address, "GET /metrics HTTP/1.1\r\nHost: node-7.example:9100\r\n\r\n").status ==
        200);
  CHECK(raw_http::get(address, "/ready").status == 200);
  CHECK(raw_http::get(address, "/ready/lab.Nothing").status == 503);
  CHECK(raw_http::post(address, "/lab.Bench/echo", "{}").status == 404);
}

TEST_CASE_FIXTURE(metrics_fixture, "metrics are compressed if the client accepts gzip") {
  const auto response = raw_http::get(*server.metrics_address(), "/metrics", {"Accept-Encoding: gzip"});
  CHECK(response.head.find("content-encoding: gzip") != std::string::npos);
}

TEST_CASE_FIXTURE(metrics_fixture, "calls over HTTP and gRPC health checks need troupe::gateway") {
  const auto response = raw_http::post(*server.metrics_address(), "/grpc.health.v1.Health/Check", "{}");
  CHECK(response.status == 404);
  CHECK(response.body.find("troupe::gateway") != std::string::npos);
  auto options = metrics_options();
  options.gateway.listen = "127.0.0.1:0";
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("link it with troupe::gateway"), start_error);
}

TEST_CASE_FIXTURE(metrics_fixture,
                  "promtool reports no problems with the metrics" * doctest::test_suite("promtool")) {
  SKIP_UNLESS(std::system("command -v promtool > /dev/null") == 0, "promtool");
  CHECK(server.client<lab::Bench>().echo("x").result().wait());
  FILE* const promtool = ::popen("promtool check metrics 2>&1", "w");
  REQUIRE(promtool != nullptr);
  const auto metrics = scrape();
  CHECK(std::fwrite(metrics.data(), 1, metrics.size(), promtool) == metrics.size());
  CHECK(::pclose(promtool) == 0);
}

TEST_CASE_FIXTURE(metrics_fixture, "the reference lists every exported metric") {
  const auto* const source_dir = std::getenv("TROUPE_SOURCE_DIR");
  REQUIRE(source_dir != nullptr);
  std::ifstream file(std::string(source_dir) + "/framework/docs/reference/metrics.md");
  const std::string reference(std::istreambuf_iterator<char>(file), {});
  CHECK(server.client<lab::Bench>().echo("x").result().wait());
  constexpr std::string_view prefix = "# TYPE troupe_";
  std::istringstream lines(scrape());
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with(prefix)) continue;
    const auto name = line.substr(prefix.size(), line.rfind(' ') - prefix.size());
    // Some tables omit the prefix and the suffix.
    CHECK_MESSAGE((reference.find("`troupe_" + name + "`") != std::string::npos ||
                   reference.find("`" + name.substr(0, name.rfind("_total")) + "`") != std::string::npos),
                  name);
  }
}

TEST_CASE_FIXTURE(metrics_fixture, "custom metrics are scraped, and label values cannot break the format") {
  const auto registry = server.metrics();
  registry.counter_family("shop_orders_total", "Orders", {"item"}).with("a\"}\\\n\xff").increment(2);
  registry.gauge("shop_open_orders", "Open orders").set(-3);
  const auto sizes = registry.histogram_family("shop_sizes", "Sizes", {"kind"}, {1, 10}).with("box");
  for (const double size : {1, 5, 20}) sizes.observe(size);
  const auto text = scrape();
  CHECK(text.find("# HELP shop_orders_total Orders\n# TYPE shop_orders_total counter\n") !=
        std::string::npos);
  CHECK(metric_value(text, "shop_orders_total{item=\"a\\\"}\\\\\xef\xbf\xbd\xef\xbf\xbd\"}") == "2");
  CHECK(metric_value(text, "shop_open_orders") == "-3");
  CHECK(metric_value(text, R"(shop_sizes_bucket{kind="box",le="10"})") == "2");
  CHECK(metric_value(text, R"(shop_sizes_bucket{kind="box",le="+Inf"})") == "3");
  CHECK(metric_value(text, R"(shop_sizes_sum{kind="box"})") == "26");
}
