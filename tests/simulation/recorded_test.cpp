// Tests trace-driven simulation, which replays recorded calls to recommend a load-balancing policy.
#include <simulator/balance/recorded.hpp>

#include <doctest/doctest.h>

#include "simulation_helpers.hpp"

using namespace troupe;
using namespace troupe::simulator;

namespace {

/// Returns a recording with one 1 ms call every 2 ms, sent round robin to three replicas. The last replica
/// takes `slowdown` times as long.
recorded_traffic make_round_robin_recording(double slowdown) {
  recorded_traffic recorded{.service = "test.Desk", .policy = "round_robin", .workers = {1, 1, 1}};
  for (std::uint32_t i = 0; i < 900; ++i)
    recorded.requests.push_back(
        {.arrival_time = 2ms * i, .work = i % 3 == 2 ? slowdown / 1000 : .001, .replica = i % 3});
  return recorded;
}

std::string recommendation_for(const recorded_traffic& recorded) {
  auto results = run_comparison({make_replay_scenario(recorded, 1).value()},
                                {.policies = {"troupe:round_robin", "troupe:dynamic_score"}, .seeds = {1}});
  rank_policies(results->front());
  return format_recommendation(results->front(), recorded.policy);
}

}  // namespace

TEST_CASE("a sampled recording is replayed with its recorded work at the unsampled rate") {
  auto recorded = make_round_robin_recording(1);
  recorded.sample_interval = 4;
  const auto metrics = test::simulate(make_replay_scenario(recorded, .5).value(), {"round_robin"}).metrics;
  CHECK(metrics.at("requests") == 810);
  CHECK(metrics.at("goodput") == doctest::Approx(1000).epsilon(.01));
  CHECK(metrics.at("p99_ms") == doctest::Approx(1.5));  // includes the network round trip
}

TEST_CASE("a different policy is recommended only if a replica was slow") {
  CHECK(recommendation_for(make_round_robin_recording(10)).find("troupe policy test.Desk dynamic_score") !=
        std::string::npos);
  CHECK(recommendation_for(make_round_robin_recording(1)).find("no policy is more than 5% better") !=
        std::string::npos);
}

TEST_CASE("a recording that is unsuitable for comparing policies is rejected") {
  auto recorded = make_round_robin_recording(1);
  SUBCASE("the recording has too few calls") { recorded.requests.resize(99); }
  SUBCASE("the service hosts virtual actors") { recorded.policy = "owner"; }
  SUBCASE("the recording has only one replica") { recorded.workers.resize(1); }
  CHECK_FALSE(make_replay_scenario(recorded, 1));
}
