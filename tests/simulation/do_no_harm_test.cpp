// Overload control must not fail calls that plain FIFO servers would have answered with time to spare.
#include <algorithm>
#include <cstdint>

#include <doctest/doctest.h>

#include "one_run.hpp"
#include "random_workload.hpp"

using namespace troupe::simulator;

namespace {

/// Whether FIFO servers without overload control, behind the same router, would leave a fifth of each
/// timeout.
bool fits_fifo_servers(scenario workload, std::uint64_t seed) {
  workload.servers.expired = server_model::overdue::served;  // they ignore deadlines, and so reject nothing
  // These servers would still be working off an earlier overload, so it is left out.
  const auto start = workload.find_window("judged")->from;
  std::erase_if(workload.arrivals.recorded, [&](const auto& call) { return call.arrives < start; });
  for (auto* calls : {&workload.arrivals.recorded, &workload.arrivals.follow_ups})
    for (auto& call : *calls) call.timeout = call.timeout * 4 / 5;
  return test::play(workload, {"troupe"}, seed).figures.at("failed@judged") == 0;
}

}  // namespace

TEST_CASE("on workloads that FIFO servers complete with a fifth to spare, at most 0.1% of the calls fail") {
  std::uint64_t feasible = 0;
  std::uint64_t worse_than_round_robin = 0;
  std::uint64_t seed = 0;
  while (feasible < 5000) {
    const auto workload = test::make_random_workload(++seed);
    CAPTURE(seed);
    CAPTURE(workload.description);
    const auto figures = test::play(workload.scenario, {"troupe"}, seed).figures;
    const auto calls = figures.at("completed@judged");
    REQUIRE(calls > 0);
    const auto allowed = std::max(1.0, calls / 1000);
    if (fits_fifo_servers(workload.scenario, seed)) {
      ++feasible;
      CHECK(figures.at("failed@judged") <= allowed);
    } else if (figures.at("failed@judged") > allowed) {
      ++worse_than_round_robin;
    }
  }
  // The other workloads fit only if calls are assigned to replicas as round robin happened to assign them.
  MESSAGE(seed, " workloads, ", worse_than_round_robin, " of them worse than round robin");
  CHECK(worse_than_round_robin * 300 <= seed);
}
