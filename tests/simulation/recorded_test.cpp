// Recorded calls in the simulator.
#include <simulator/balance/recorded.hpp>

#include <doctest/doctest.h>

#include "one_run.hpp"

using namespace troupe;
using namespace troupe::simulator;

namespace {

/// A call of 1 ms every 2 ms, at three replicas in turn, of which the last one takes `slower` times as long.
recorded_traffic recorded_in_turn(double slower) {
  recorded_traffic made{.service = "test.Desk", .policy = "round_robin", .workers = {1, 1, 1}};
  for (std::uint32_t i = 0; i < 900; ++i)
    made.requests.push_back(
        {.arrives = 2ms * i, .work = i % 3 == 2 ? slower / 1000 : .001, .replica = i % 3});
  return made;
}

std::string advice_on(const recorded_traffic& recorded) {
  auto came = run_comparison({scenario_of(recorded, 1).value()},
                             {.policies = {"troupe:round_robin", "troupe:dynamic_score"}, .seeds = {1}});
  rank(came->front());
  return advice(came->front(), recorded.policy);
}

}  // namespace

TEST_CASE("recorded requests arrive with their work, a sample at the rate of the whole") {
  auto recorded = recorded_in_turn(1);
  recorded.one_in = 4;
  const auto came = test::play(scenario_of(recorded, .5).value(), {"round_robin"}).figures;
  CHECK(came.at("requests") == 810);
  CHECK(came.at("goodput") == doctest::Approx(1000).epsilon(.01));
  CHECK(came.at("p99_ms") == doctest::Approx(1.5));  // with the round trip
}

TEST_CASE("another policy is advised where a replica was slow, and only there") {
  CHECK(advice_on(recorded_in_turn(10)).find("troupe policy test.Desk dynamic_score") != std::string::npos);
  CHECK(advice_on(recorded_in_turn(1)).find("none is more than 5% better") != std::string::npos);
}

TEST_CASE("a recording that cannot tell is refused") {
  auto recorded = recorded_in_turn(1);
  SUBCASE("too short") { recorded.requests.resize(99); }
  SUBCASE("of virtual actors") { recorded.policy = "owner"; }
  SUBCASE("of one replica") { recorded.workers.resize(1); }
  CHECK_FALSE(scenario_of(recorded, 1));
}
