// Randomly generated call graphs, used to check that overload control recovers from a surge in any topology.
#pragma once

#include <cstdint>

#include "admission_strategy.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

/// Returns an acyclic graph of 3 to 15 services with one or two entry points, loaded to between 60% and 85%
/// of its capacity. One entry point gets a 3 s surge of up to ten times its normal traffic.
graph_scenario random_graph(std::uint64_t seed);

/// The result of `run_random_graphs`. A graph fails if it takes more than 2 s to recover after its surge.
struct random_graphs_result {
  std::uint64_t runs = 0, failures = 0;
  std::uint64_t first_failed_seed = 0;  // the lowest seed that failed
  double max_recovery_s = 0;
};
random_graphs_result run_random_graphs(std::uint64_t first_seed, std::uint64_t count, unsigned threads,
                                       const graph_policy& policy);

}  // namespace troupe::simulator
