// Tests that replica failures are invisible to clients of the gateway, and that `troupe explain` predicts the
// gateway's routing.
#include <atomic>
#include <chrono>
#include <csignal>
#include <sstream>
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include <troupe/node.hpp>

#include "end_to_end/cluster/cli_fixture.hpp"
#include "end_to_end/cluster/running_example.hpp"
#include "support/raw_http.hpp"

namespace {

using namespace std::chrono_literals;

/// The results of one caller thread. Read them only after joining the thread.
struct call_results {
  int total = 0;
  std::string failures;

  /// Records one call. `failure` is empty if the call succeeded.
  void record(const std::string& failure) {
    ++total;
    if (!failure.empty()) failures += failure + "\n";
  }
};

troupe::node start_gateway(const troupe::local::local_cluster& cluster) {
  troupe::node_options options;
  options.name = "gateway";
  options.cluster = cluster.name();
  options.join = cluster.addresses();
  options.keyring = cluster.keyring();
  options.log.level = "warn";
  options.gateway.listen = "127.0.0.1:0";
  options.gateway.expose = {"hello.Greeter.*"};
  return troupe::node(options);
}

void call_over_http(const troupe::endpoint& address, const std::atomic<bool>& stop, call_results& results) {
  while (!stop) {
    const auto response = raw_http::post(address, "/hello.Greeter/greet", R"({"name": "ann"})");
    results.record(response.status == 200 ? "" : std::to_string(response.status) + " " + response.body);
    std::this_thread::sleep_for(2ms);
  }
}

}  // namespace

TEST_CASE("idempotent calls over HTTP survive a killed and a paused replica") {
  troupe::test::example hello("hello", {}, 3);
  auto gateway = start_gateway(hello.cluster());
  gateway.mark_ready();
  std::atomic<bool> stop{false};
  call_results http_results;
  std::thread http_caller([&] { call_over_http(*gateway.gateway_address(), stop, http_results); });
  std::this_thread::sleep_for(500ms);
  hello.kill("greeter-1");
  std::this_thread::sleep_for(1s);
  CHECK(hello.cluster().kill("greeter-2", SIGSTOP));
  std::this_thread::sleep_for(2s);
  CHECK(hello.cluster().kill("greeter-2", SIGCONT));
  std::this_thread::sleep_for(500ms);
  stop = true;
  http_caller.join();
  CHECK(http_results.total > 200);
  CHECK(http_results.failures == "");
}

TEST_CASE("explain predicts the replica of the first call and its output fits in 100 columns") {
  const cli_fixture cli;
  const auto url = cli.run_ok("up " + cli.shop_path() + " -o json").as_json().at("http").get<std::string>();
  const std::string explain = R"(explain shop.Cart.get '{"user": "ann"}' --why-not cart-1)";
  const auto prediction = cli.run_ok(explain + " -o json").as_json().at("views").at(0);
  const auto first_output = cli.run_ok(explain).out;
  const auto response =
      raw_http::post(troupe::parse_endpoint(url.substr(7)).value(), "/shop.Cart/get", R"({"user": "ann"})");
  for (const auto& candidate : prediction.at("candidates")) {
    CHECK(candidate.at("state") == "healthy");
    CHECK(contains(response.body, candidate.at("node").get<std::string>()) ==
          (candidate.at("pickProbability").get<double>() == 1));
  }
  cli.run_ok("policy shop.Cart dynamic_score");
  std::istringstream lines(first_output + cli.run_ok(explain).out);
  for (std::string line; std::getline(lines, line);) CHECK_MESSAGE(line.size() <= 100, line);
}
