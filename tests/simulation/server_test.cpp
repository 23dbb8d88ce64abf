// Simulated servers: whom they let in, what they do frozen, and the streams that they answer by.
#include <string>

#include <doctest/doctest.h>

#include "one_run.hpp"

using namespace troupe;
using namespace troupe::simulator;
using namespace troupe::simulator::test;

TEST_CASE("a stream is answered by its head, and its items take the worker from calls") {
  const auto with = [](const std::string& items) {
    const std::string text =
        "routers = 1\n[run]\nduration = '60s'\nwarm_up = '10s'\n[servers]\ncount = 1\nworkers = 1\n"
        "[work]\nmean = '1ms'\nshape = 'constant'\n[arrivals]\nrate = 50\n[[arrivals.kind]]\nshare = 0.02\n";
    return play(read_one(text + items)).figures;
  };
  const auto alone = with("");
  const auto beside = with("[arrivals.kind.items]\ncount = 50\ninterval = '20ms'\nwork = '5ms'\n");
  // For a quarter of the time the worker makes somebody's item.
  CHECK(beside.at("mean_ms") - alone.at("mean_ms") > .5);
  CHECK(beside.at("mean_ms") - alone.at("mean_ms") < 10);
  CHECK(beside.at("errors_percent") == 0);
  CHECK(alone.at("streams_max_over_mean") == 0);
  CHECK(beside.at("streams_max_over_mean") == doctest::Approx(1));
}

TEST_CASE("a server refuses what is over its limit, nine tenths of it for normal requests, and not more") {
  auto what = read_one(R"(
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
  auto came = play(what);
  CHECK(came.figures["errors_percent"] == doctest::Approx(50).epsilon(.05));
  CHECK(came.figures["admitted_per_request"] == doctest::Approx(.5).epsilon(.05));
  CHECK(came.figures["attempts_per_request"] == doctest::Approx(1));
  CHECK(came.figures["p99_ms"] == doctest::Approx(180).epsilon(.01));  // behind 17 others
  what.arrivals.critical = .3;
  what.arrivals.sheddable = .2;
  came = play(what);
  CHECK(came.figures["critical_errors_percent"] < 5);
  CHECK(came.figures["normal_errors_percent"] > 50);
  CHECK(came.figures["sheddable_errors_percent"] > 99);
  what.servers.admission.max_in_flight = 1'000'000;
  came = play(what);
  CHECK(came.figures["errors_percent"] == doctest::Approx(50).epsilon(.05));
  CHECK(came.figures["p99_ms"] < 1000);  // without a limit, requests wait as long as their deadline allows
}

TEST_CASE("an overloaded server with max_queue_delay keeps its latency low") {
  const auto what = read_one(R"(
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
  auto came = play(what);
  CHECK(came.figures["errors_percent"] == doctest::Approx(100. / 3).epsilon(.1));
  CHECK(came.figures["goodput"] > 950);
  CHECK(came.figures["p99_ms"] < 200);
}

TEST_CASE("what arrives at a frozen server is read, and let in or not, when it thaws") {
  const auto what = read_one(R"(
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
  auto came = play(what);
  // Some 400 wait at the thaw, of which 90 have room.
  CHECK(came.figures["failed"] == doctest::Approx(310).epsilon(.2));
  CHECK(came.figures["p99_ms"] < 2200);
}
