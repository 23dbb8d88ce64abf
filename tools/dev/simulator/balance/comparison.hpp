// Compares load-balancing policies. Runs every combination of scenario variant (cell), policy and random
// seed, takes the median of each metric across seeds, and reports the results as a table, JSON or charts.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "../threshold.hpp"
#include "outcome.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

struct comparison_options {
  std::vector<std::string> policies;      // if empty, `policy_names()` plus "troupe"
  bool runs_only_for_thresholds = false;  // skips the policies that no threshold of the scenario refers to
  std::vector<std::uint64_t> seeds{1, 2, 3, 4, 5};
  /// Fraction of each scenario's duration to simulate, in (0, 1]. Ignored for scenarios that schedule faults
  /// or metrics windows at fixed times.
  double duration_scale = 1;
  unsigned threads = 2;
  std::map<std::string, double> settings;  // option overrides; see `policy_context::settings`
};

/// The results of one policy in one scenario variant.
struct policy_result {
  std::string policy;
  std::string skip_reason;                // why the policy was skipped; empty if it ran
  std::map<std::string, double> metrics;  // each metric's median over the runs, one per random seed
  std::map<std::string, std::vector<double>> by_seed;
  time_series series;  // from the first seed only
};

/// The results of all policies in one variant (cell) of a scenario.
struct cell_result {
  scenario config;
  std::vector<policy_result> policy_results;

  /// Returns the metric `name` of a policy, or `std::nullopt` if the policy was skipped or has no such
  /// metric. The special name "best_published" selects the best value among the published algorithms.
  std::optional<double> metric(const std::string& policy_name, const std::string& name) const;
};

/// Checks the results of one scenario variant, `cell`, against `limit`. `file_cells` must hold the results of
/// all variants in the same scenario file, because a threshold can compare one variant with another.
threshold_result evaluate_threshold(const std::vector<const cell_result*>& file_cells,
                                    const cell_result& cell, const threshold& limit);

std::vector<threshold_result> evaluate_thresholds(const std::vector<cell_result>& results);

/// Runs the selected policies on each scenario variant in `cells`. Returns `invalid_argument` if a policy
/// name is unknown.
result<std::vector<cell_result>> run_comparison(const std::vector<scenario>& cells,
                                                const comparison_options& options);

/// Formats the results and thresholds as human-readable tables, with three significant digits.
std::string format_comparison(const std::vector<cell_result>& results);
std::string format_comparison_json(const std::vector<cell_result>& results,
                                   const comparison_options& options);
/// Writes SVG charts to `directory`. For a scenario that sweeps a parameter, plots its first metric against
/// that parameter. For a scenario with injected faults, writes one chart per policy, showing each server's
/// request rate over time. Returns `unavailable` if a file cannot be written.
result<void> write_charts(const std::vector<cell_result>& results, const std::filesystem::path& directory);

}  // namespace troupe::simulator
