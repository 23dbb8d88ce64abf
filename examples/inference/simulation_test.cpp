// Tests the workers and the comparison in virtual time. To try more random seeds, set TROUPE_SEEDS.
#include <cstdint>
#include <cstdlib>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>

#include "comparison.hpp"

namespace inference {

using troupe::testing::simulation;

TEST_CASE("inference: the policy halves the p99 time to the first token") {
  const auto* source_dir = std::getenv("TROUPE_SOURCE_DIR");
  REQUIRE_MESSAGE(source_dir != nullptr, "run this test through ctest, or set TROUPE_SOURCE_DIR");
  const auto result = troupe::testing::simulate(1, [&](simulation& sim) {
    sim.options.traffic_policy = std::string(source_dir) + "/examples/inference/policy.toml";
    sim.add("worker", 8, host_worker);
    const auto& caller = sim[sim.add("caller", 1, [](troupe::node&) {}).front()];
    const auto results =
        compare(caller, workload(sim.random(), workload::default_rate), [&](auto time) { sim.wait(time); });

    const auto p99_of = [&](const char* name) { return percentile(results.at(name).first_token_times, 99); };
    for (const auto* name : service_names) sim.check(results.at(name).failures == 0, "no request fails");
    sim.check(2 * p99_of("inference.Model") <= p99_of("baseline.LeastRequest"),
              "it halves least_request's p99");
    sim.check(2 * p99_of("inference.Model") <= p99_of("baseline.RoundRobin"), "it halves round_robin's p99");
  });
  CHECK_MESSAGE(result, result);
}

TEST_CASE("inference: a request waits for KV memory until another one is cancelled") {
  const auto result = troupe::testing::simulate(1, [](simulation& sim) {
    const auto model = sim.host<model_service>();
    const auto generate = [&](std::uint32_t max_tokens) {
      return model.generate("Be brief.", "Why?", max_tokens).timeout(1s).result().wait();
    };
    sim.check(generate(30'000).error().code == troupe::code::invalid_argument, "this can never fit");
    {
      const auto first = generate(20'000);
      sim.check(!first.value(), "the prefix is not cached yet");
      sim.check(generate(20'000).error().code == troupe::code::deadline_exceeded, "the memory is full");
    }
    sim.check(generate(20'000).value(), "the memory is free again, and the prefix is still cached");
  });
  CHECK_MESSAGE(result, result);
}

}  // namespace inference
