// What a node tells Prometheus: at the gateway, and at a port for monitors alone.
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>

#include <doctest/doctest.h>

#include "api/lab.hpp"
#include "gateway/http.hpp"

using namespace troupe;

namespace {

struct measured {
  measured() {
    lab::host_bench(served, std::make_shared<lab::notes>());
    served.mark_ready();
  }
  static node_options with_metrics() {
    auto options = lab::options_of("measured");
    options.gateway.metrics_listen = "127.0.0.1:0";
    return options;
  }
  std::string scrape() const { return http::get(*served.metrics_address(), "/metrics").body; }

  node served{with_metrics()};
};

/// What stands behind `series` in a scrape, which has it as a line; "" where it is not there.
std::string value_of(const std::string& scrape, const std::string& series) {
  const auto at = scrape.find("\n" + series + " ");
  if (at == std::string::npos) return "";
  const auto begin = at + series.size() + 2;
  return scrape.substr(begin, scrape.find('\n', begin) - begin);
}

}  // namespace

TEST_CASE_FIXTURE(measured, "calls are counted at both their ends, by method and by how they ended") {
  const auto bench = served.client<lab::Bench>();
  for (int i = 0; i < 3; ++i) CHECK(bench.echo("x").wait());
  CHECK(!bench.fail("application").wait());
  const auto told = scrape();
  for (const std::string end : {"client_calls", "server_requests"}) {
    CHECK(value_of(told, "troupe_" + end + R"(_total{service="lab.Bench",method="echo",code="OK"})") == "3");
    CHECK(value_of(told, "troupe_" + end + R"(_total{service="lab.Bench",method="fail",code="NOT_FOUND"})") ==
          "1");
  }
  for (const std::string end : {"client_call", "server_request"})
    CHECK(value_of(told, "troupe_" + end + R"(_duration_seconds_count{service="lab.Bench",method="echo"})") ==
          "3");
  CHECK(value_of(
            told,
            R"(troupe_client_attempts_total{service="lab.Bench",replica="measured",outcome="responded"})") ==
        "4");
  CHECK(value_of(told, R"(troupe_members{state="alive"})") == "1");
}

TEST_CASE_FIXTURE(measured, "the port of monitors answers nothing else, whoever asks") {
  const auto& at = *served.metrics_address();
  CHECK(served.gateway_address() == nullptr);
  CHECK(http::say(at, "GET /metrics HTTP/1.1\r\nHost: node-7.example:9100\r\n\r\n").status == 200);
  CHECK(http::get(at, "/ready").status == 200);
  CHECK(http::get(at, "/ready/lab.Nothing").status == 503);
  CHECK(http::post(at, "/lab.Bench/echo", "{}").status == 404);
}

TEST_CASE_FIXTURE(measured, "promtool finds nothing to say about the metrics") {
  if (std::system("command -v promtool > /dev/null") != 0) {
    MESSAGE("skipped: promtool is not installed; ./tools/test --all does it");
    return;
  }
  CHECK(served.client<lab::Bench>().echo("x").wait());
  FILE* const promtool = ::popen("promtool check metrics 2>&1", "w");
  REQUIRE(promtool != nullptr);
  const auto told = scrape();
  CHECK(std::fwrite(told.data(), 1, told.size(), promtool) == told.size());
  CHECK(::pclose(promtool) == 0);
}
