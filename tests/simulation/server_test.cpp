// Tests the simulated servers: admission control, freezing and streaming responses.
#include <string>

#include <doctest/doctest.h>

#include "simulation_helpers.hpp"

using namespace troupe;
using namespace troupe::simulator;
using namespace troupe::simulator::test;

TEST_CASE(
    "a streaming call completes at its initial response and its items compete with calls for the worker") {
  const auto run_with_items = [](const std::string& items) {
    const std::string text =
        "routers = 1\n[run]\nduration = '60s'\nwarm_up = '10s'\n[servers]\ncount = 1\nworkers = 1\n"
        "[work]\nmean = '1ms'\nshape = 'constant'\n[arrivals]\nrate = 50\n[[arrivals.kind]]\nshare = 0.02\n";
    return simulate(parse_one_scenario(text + items)).metrics;
  };
  const auto without_streams = run_with_items("");
  const auto with_streams =
      run_with_items("[arrivals.kind.items]\ncount = 50\ninterval = '20ms'\nwork = '5ms'\n");
  // The worker spends a quarter of its time producing stream items.
  CHECK(with_streams.at("mean_ms") - without_streams.at("mean_ms") > .5);
  CHECK(with_streams.at("mean_ms") - without_streams.at("mean_ms") < 10);
  CHECK(with_streams.at("errors_percent") == 0);
  CHECK(without_streams.at("streams_max_over_mean") == 0);
  CHECK(with_streams.at("streams_max_over_mean") == doctest::Approx(1));
}

TEST_CASE("a server rejects only the excess load and admits normal requests up to 90% of its limit") {
  auto config = parse_one_scenario(R"(
routers = 1
[run]
duration = '20s'
warm_up = '2s'
deadline = '1s'
[servers]
count = 1
workers = 1
max_in_flight = 20
[work]
shape = 'constant'
mean = '10ms'
[arrivals]
load = 2
[network]
round_trip = '2us'
)");
  auto run_result = simulate(config);
  CHECK(run_result.metrics["errors_percent"] == doctest::Approx(50).epsilon(.05));
  CHECK(run_result.metrics["admitted_per_request"] == doctest::Approx(.5).epsilon(.05));
  CHECK(run_result.metrics["attempts_per_request"] == doctest::Approx(1));
  // The server admits 18 requests at once (90% of `max_in_flight`), so each waits for 17 others. At 10 ms per
  // request, its total latency is 180 ms.
  CHECK(run_result.metrics["p99_ms"] == doctest::Approx(180).epsilon(.01));
  config.arrivals.critical = .3;
  config.arrivals.sheddable = .2;
  run_result = simulate(config);
  CHECK(run_result.metrics["critical_errors_percent"] < 5);
  CHECK(run_result.metrics["normal_errors_percent"] > 50);
  CHECK(run_result.metrics["sheddable_errors_percent"] > 99);
  config.servers.admission.max_in_flight = 1'000'000;
  run_result = simulate(config);
  CHECK(run_result.metrics["errors_percent"] == doctest::Approx(50).epsilon(.05));
  CHECK(run_result.metrics["p99_ms"] < 1000);  // without a limit, only the deadline bounds the wait
}

TEST_CASE("an overloaded server with max_queue_delay keeps its latency low") {
  const auto config = parse_one_scenario(R"(
routers = 4
[run]
duration = '60s'
warm_up = '10s'
deadline = '5s'
[servers]
count = 1
workers = 4
max_queue_delay = '150ms'
[work]
mean = '4ms'
[arrivals]
load = 1.5
)");
  auto run_result = simulate(config);
  CHECK(run_result.metrics["errors_percent"] == doctest::Approx(100. / 3).epsilon(.1));
  CHECK(run_result.metrics["goodput"] > 950);
  CHECK(run_result.metrics["p99_ms"] < 200);
}

TEST_CASE("requests sent to a frozen server go through admission control when it thaws") {
  const auto config = parse_one_scenario(R"(
routers = 1
[run]
duration = '10s'
warm_up = '0s'
deadline = '5s'
[servers]
count = 1
workers = 1
max_in_flight = 100
[work]
shape = 'constant'
mean = '1ms'
[arrivals]
rate = 200
[[incident]]
kind = 'frozen'
servers = [0, 0]
from = '4s'
until = '6s'
)");
  auto run_result = simulate(config);
  // About 400 requests arrive during the 2 s freeze. The server then admits 90 (90% of its limit of 100).
  CHECK(run_result.metrics["failed"] == doctest::Approx(310).epsilon(.2));
  CHECK(run_result.metrics["p99_ms"] < 2200);
}
