// Runs several overload-control policies on the same call graphs, and formats the results.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/base/result.hpp>

#include "../threshold.hpp"
#include "scenario.hpp"
#include "world.hpp"

namespace troupe::simulator {

struct graph_trial_options {
  std::vector<std::string> policies;  // if empty, the policies that each scenario selects
  std::vector<std::uint64_t> seeds{1};
  unsigned threads = 1;
};

struct graph_result {
  graph_scenario cell;
  struct row {
    std::string policy;
    graph_outcome median;  // the median of each metric over the runs, one run per random seed
  };
  std::vector<row> rows;
  std::vector<threshold_result> threshold_results;
};

/// Runs each policy on each scenario variant in `cells`, once per random seed. Returns `not_found` if a
/// policy name is unknown.
result<std::vector<graph_result>> run_graph_trials(std::vector<graph_scenario> cells,
                                                   const graph_trial_options& options);
std::string format_comparison(const std::vector<graph_result>& results);
std::string format_comparison_json(const std::vector<graph_result>& results,
                                   const graph_trial_options& options);

}  // namespace troupe::simulator
