// Graphs that nobody has drawn: for what must hold in all of them.
#pragma once

#include <cstdint>

#include "admission_strategy.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

/// 3 to 15 services, of which the later ones are asked by the earlier ones, one or two kinds of requests at
/// .6 to .85 of what it can do, and a surge of one of them, up to ten times as many, for 3 s.
graph_scenario random_graph(std::uint64_t seed);

/// What did not come back to normal within 2 s after its surge.
struct graphs_that_stayed {
  std::uint64_t runs = 0, stayed = 0;
  std::uint64_t first_seed = 0;  // of these
  double longest_s = 0;
};
graphs_that_stayed run_random_graphs(std::uint64_t first_seed, std::uint64_t count, unsigned threads,
                                     const graph_policy& who);

}  // namespace troupe::simulator
