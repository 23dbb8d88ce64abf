// Helpers that parse a load-balancing scenario and simulate it once.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <simulator/balance/world.hpp>
#include <string>
#include <utility>

#include <doctest/doctest.h>

namespace troupe::simulator::test {

/// A policy that picks a candidate uniformly at random.
class uniform_random_policy : public policy {
 public:
  explicit uniform_random_policy(std::uint64_t seed) : random_(seed) {}
  server_index choose(const pick_request& request, time_point) override {
    return request.candidates[random_.below(static_cast<std::uint32_t>(request.candidates.size()))];
  }
  void on_attempt_finished(const attempt_result&, time_point) override {}

 private:
  random_source random_;
};

/// Returns a `policy_spec` that creates the policy class `T`, which must be constructible from a random seed.
template <class T>
policy_spec make_spec(const std::string& name) {
  return {name, {}, [](const policy_context&, std::uint64_t seed) { return std::make_unique<T>(seed); }};
}

/// Parses a scenario, and fails the test unless it is valid and has exactly one variant (cell).
inline scenario parse_one_scenario(const std::string& text) {
  auto parsed = parse_scenario(text, "test.toml");
  REQUIRE_MESSAGE(parsed, (parsed ? "" : parsed.error().message));
  REQUIRE(parsed->size() == 1);
  return parsed->front();
}

/// Gives each caller `loops` event loops, and spreads its calls evenly over their routers. The servers need
/// no change, because all loops of a node share a service's admission control and queue.
inline scenario with_event_loops(scenario config, std::uint32_t loops) {
  config.routers *= loops;
  config.servers.routers_per_caller = loops;
  auto& arrivals = config.arrivals;
  for (const double share : std::exchange(arrivals.shares, {}))
    arrivals.shares.insert(arrivals.shares.end(), loops, share / loops);
  std::uint32_t position = 0;
  for (auto* calls : {&arrivals.scripted, &arrivals.follow_ups})
    for (auto& call : *calls) call.router = call.router * loops + position++ % loops;
  return config;
}

/// Makes doctest run the calling test case once for one event loop, and once for four.
inline std::uint32_t each_loop_count() {
  std::uint32_t loops = 1;
  SUBCASE("1 event loop") {}
  SUBCASE("4 event loops") { loops = 4; }
  return loops;
}

/// Simulates one run, and fails the test if the simulator returns an error.
inline outcome simulate(const scenario& config,
                        const policy_spec& spec = make_spec<uniform_random_policy>("at_random"),
                        std::uint64_t seed = 1) {
  auto run_result = run(config, spec, seed);
  REQUIRE_MESSAGE(run_result, (run_result ? "" : run_result.error().message));
  return std::move(*run_result);
}

}  // namespace troupe::simulator::test
