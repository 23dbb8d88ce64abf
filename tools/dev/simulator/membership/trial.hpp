// Runs membership scenarios with each random seed, aggregates the results, and
// reports them as a table, JSON or charts. Also runs batches of random fault schedules.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "run.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

struct trial_options {
  std::vector<std::uint64_t> seeds{1, 2, 3};
  std::map<std::string, double> settings;  // option overrides, applied on top of the scenario's
  unsigned threads = 2;
};

/// The results of one scenario variant, aggregated over the runs with different random seeds.
struct trial_result {
  cluster_scenario config;
  /// Each metric's median over the runs (one per random seed), plus quantiles of the samples of all runs
  /// combined.
  std::map<std::string, double> metrics;
  std::map<std::string, std::vector<double>> by_seed;
  std::map<std::string, std::uint64_t> fired_faults;
  std::vector<second_sample> time_series;  // from the run with the first random seed
  std::optional<violation> first_violation;
  std::uint64_t violation_seed = 0;

  /// Returns the metric `name` if `subject` is "troupe", or the value from the literature if
  /// `subject` is "published". Returns nullopt if there is no such value.
  std::optional<double> find_metric(const std::string& subject, const std::string& name) const;
};

std::vector<trial_result> run_trials(std::vector<cluster_scenario> cells, const trial_options& options);
/// Describes the first invariant violation, including the scenario and seed that reproduce it. Returns an
/// empty string if there was none.
std::string describe_first_violation(const std::vector<trial_result>& results);

std::vector<threshold_result> evaluate_thresholds(const std::vector<trial_result>& results);

std::string format_comparison(const std::vector<trial_result>& results);
std::string format_comparison_json(const std::vector<trial_result>& results, const trial_options& options);
/// Writes charts for each scenario variant, which show traffic, wrong member list entries and false positives
/// over time. If a scenario sweeps parameters, also plots each metric against the last swept parameter.
/// Returns `unavailable` if a chart cannot be written.
result<void> write_charts(const std::vector<trial_result>& results, const std::filesystem::path& directory);

struct schedules_result {
  std::uint64_t runs = 0;
  double false_deaths = 0, wrong_deaths = 0;  // the sums of these metrics
  std::map<std::string, std::uint64_t> fired_faults;
  /// If any fault schedule violated an invariant, the one with the lowest random seed, reduced to a minimal
  /// scenario that still fails.
  std::optional<cluster_scenario> failing;
  std::string failure_message;
};
/// Runs `count` random fault schedules with consecutive random seeds. Once a schedule violates an invariant,
/// those with higher seeds are skipped.
schedules_result run_schedules(std::uint64_t first_seed, std::uint64_t count, unsigned threads);

}  // namespace troupe::simulator
