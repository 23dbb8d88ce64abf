// Tests goodput, criticality and fairness under overload, with the real router in front of simulated
// replicas.
#include <string>

#include <doctest/doctest.h>

#include "simulation_helpers.hpp"

using namespace troupe;
using namespace troupe::simulator;

namespace {

/// Returns a scenario in which each replica can execute 100 calls per second.
scenario overload_scenario(std::uint32_t replicas, double load, work_shape shape, duration deadline) {
  scenario result;
  result.servers.count = replicas;
  result.servers.workers = 1;
  result.work = {.shape = shape, .mean = 10ms};
  result.arrivals.load = load;
  result.deadline = deadline;
  result.warm_up = 2s;
  result.run_duration = 2s + 30s / replicas;
  return result;
}

}  // namespace

TEST_CASE("goodput under overload is at least 90% and critical calls and light callers lose less than 5%") {
  const auto loops = test::each_loop_count();
  // Each case is a distribution of execution times and a deadline. The second is the hardest: its deadline is
  // ten times the mean execution time, and only 86% of the calls execute within a fifth of the deadline.
  const std::pair<work_shape, duration> cases[] = {
      {work_shape::constant, 50ms}, {work_shape::exponential, 100ms}, {work_shape::exponential, 1s}};
  for (const auto& work_and_deadline : cases)
    for (const std::uint32_t replicas : {1u, 4u})
      for (const double load : {1.5, 3.0, 10.0}) {
        CAPTURE(to_millis(work_and_deadline.second));
        CAPTURE(replicas);
        CAPTURE(load);
        auto equal_callers =
            overload_scenario(replicas, load, work_and_deadline.first, work_and_deadline.second);
        auto one_greedy = equal_callers;
        // The calls that should not be shed use 30% of the capacity. In `equal_callers` these are the
        // critical calls. In `one_greedy` they are the calls of all clients except the greedy first one.
        equal_callers.arrivals.critical = 0.3 / load;
        one_greedy.arrivals.shares = {1 - 0.3 / load};

        auto metrics = test::simulate(test::with_event_loops(equal_callers, loops), {"troupe"}).metrics;
        CHECK(metrics.at("goodput") >= 90 * replicas);
        CHECK(metrics.at("critical_errors_percent") < 5);
        metrics = test::simulate(test::with_event_loops(one_greedy, loops), {"troupe"}).metrics;
        CHECK(metrics.at("goodput") >= 90 * replicas);
        CHECK(metrics.at("light_clients_errors_percent") < 5);
      }
}

TEST_CASE("no call fails once the queue of a past overload has been empty for two seconds") {
  const auto loops = test::each_loop_count();
  for (const duration deadline : {100ms, 1000ms, 5000ms})
    for (const std::uint32_t replicas : {1u, 4u})
      for (const double later_load : {0.01, 0.3}) {
        CAPTURE(to_millis(deadline));
        CAPTURE(replicas);
        CAPTURE(later_load);
        auto recovery = overload_scenario(replicas, 10, work_shape::constant, deadline);
        recovery.arrivals.steps = {10, later_load, later_load, later_load};
        recovery.arrivals.step = 6s;
        recovery.run_duration = 24s;
        recovery.windows = {{"overload", 0s, 6s}, {"after", 6s + deadline + 2s, 24s}};
        const auto metrics = test::simulate(test::with_event_loops(recovery, loops), {"troupe"}).metrics;
        CHECK(metrics.at("errors_percent@overload") > 75);
        CHECK(metrics.at("failed@after") == 0);
      }
}
