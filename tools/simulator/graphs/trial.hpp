// Contenders against each other on the same graphs, and what came of it.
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
  std::vector<std::string> policies;  // empty: all
  std::vector<std::uint64_t> seeds{1};
  unsigned threads = 1;
};

struct graph_result {
  graph_scenario cell;
  struct row {
    std::string policy;
    graph_outcome median;  // each figure by itself, over the seeds
  };
  std::vector<row> rows;
  std::vector<threshold_result> verdicts;
};

/// Errors: not_found for a policy that there is not.
result<std::vector<graph_result>> hold_graph_trials(std::vector<graph_scenario> cells,
                                                    const graph_trial_options& how);
std::string table(const std::vector<graph_result>& all);
std::string json(const std::vector<graph_result>& all, const graph_trial_options& how);

}  // namespace troupe::simulator
