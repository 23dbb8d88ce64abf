#include "comparison.hpp"

#include <algorithm>
#include <limits>
#include <mutex>

#include "../../lib/median.hpp"
#include "../parallel.hpp"
#include "../progress.hpp"
#include "world.hpp"

namespace troupe::simulator {

namespace {

struct run_job {
  std::size_t cell = 0, policy = 0, seed = 0;
};

// Returns true if the policy is one of the published algorithms from which the "best_published" baseline is
// chosen.
bool is_published(const std::string& name) {
  return name == "troupe:round_robin" || name == "troupe:least_request" || name == "peak_ewma" ||
         name.starts_with("prequal");
}

/// Returns true if a threshold in the scenario file of `variant` refers to `policy` in that variant.
bool is_needed(const std::vector<scenario>& cells, const scenario& variant, const std::string& policy) {
  for (const auto& cell : cells)
    for (const auto& limit : cell.thresholds) {
      if (&cell == &variant && limit.subject == policy) return true;
      const auto& baseline_cell = limit.cell.empty() ? cell.cell : limit.cell;
      if (cell.file != variant.file || baseline_cell != variant.cell) continue;
      if (limit.baseline == policy || (limit.baseline == "best_published" && is_published(policy)))
        return true;
    }
  return false;
}

void scale_duration(scenario& config, double factor) {
  if (factor >= 1 || !config.incidents.empty() || !config.windows.empty()) return;
  config.run_duration = from_seconds(to_seconds(config.run_duration) * factor);
  config.warm_up = from_seconds(to_seconds(config.warm_up) * std::max(factor, .5));
  config.warm_up = std::min(config.warm_up, config.run_duration / 3);
}

void aggregate_seeds(policy_result& aggregate, const std::vector<outcome>& outcomes) {
  for (const auto& seed_outcome : outcomes)
    for (const auto& [name, value] : seed_outcome.metrics) aggregate.by_seed[name].push_back(value);
  for (const auto& [name, values] : aggregate.by_seed) aggregate.metrics[name] = median(values);
  aggregate.series = outcomes.front().series;
}

/// Runs a simulation for every combination of scenario variant, policy and random seed, in parallel. Stores
/// the results in `cells`, which has one entry per scenario variant.
class comparison_runner {
 public:
  comparison_runner(std::vector<cell_result>& cells, const comparison_options& options)
      : cells_(cells), options_(options) {
    for (std::size_t c = 0; c < cells.size(); ++c) {
      outcomes_.emplace_back(cells[c].policy_results.size());
      for (std::size_t s = 0; s < cells[c].policy_results.size(); ++s) {
        if (!cells[c].policy_results[s].skip_reason.empty()) continue;
        outcomes_[c][s].resize(options.seeds.size());
        for (std::size_t k = 0; k < options.seeds.size(); ++k) jobs_.push_back({c, s, k});
      }
    }
  }

  result<void> run_all() {
    progress bar(jobs_.size());
    for_each_in_parallel(jobs_.size(), options_.threads,
                         [&](std::size_t index) { run_one(jobs_[index], bar); });
    if (failure_) return *failure_;
    for (std::size_t c = 0; c < cells_.size(); ++c)
      for (std::size_t s = 0; s < cells_[c].policy_results.size(); ++s)
        if (cells_[c].policy_results[s].skip_reason.empty())
          aggregate_seeds(cells_[c].policy_results[s], outcomes_[c][s]);
    return {};
  }

 private:
  void run_one(const run_job& job, progress& bar) {
    const auto& cell = cells_[job.cell];
    const auto& name = cell.policy_results[job.policy].policy;
    auto overrides = options_.settings;
    overrides.insert(cell.config.settings.begin(), cell.config.settings.end());
    auto run_result = run(cell.config, {name, overrides}, options_.seeds[job.seed]);
    bar.advance(cell.config.file + " " + cell.config.cell + " " + name);
    if (!run_result) {
      const std::lock_guard lock(mutex_);
      failure_ = run_result.error();
      return;
    }
    if (job.seed > 0) run_result->series = {};
    outcomes_[job.cell][job.policy][job.seed] = std::move(*run_result);
  }

  std::vector<cell_result>& cells_;
  const comparison_options& options_;
  std::vector<run_job> jobs_;
  std::vector<std::vector<std::vector<outcome>>> outcomes_;
  std::mutex mutex_;
  std::optional<error> failure_;
};

}  // namespace

std::optional<double> cell_result::metric(const std::string& policy_name, const std::string& name) const {
  std::optional<double> best;
  const auto is_better = [&](double value) {
    return name.starts_with("goodput") || name.starts_with("local") ? value > *best : value < *best;
  };
  for (const auto& entry : policy_results) {
    const bool matches =
        policy_name == "best_published" ? is_published(entry.policy) : entry.policy == policy_name;
    const auto found = entry.metrics.find(name);
    if (!matches || found == entry.metrics.end()) continue;
    if (!best || is_better(found->second)) best = found->second;
  }
  return best;
}

result<std::vector<cell_result>> run_comparison(const std::vector<scenario>& cells,
                                                const comparison_options& options) {
  auto names = policy_names();
  names.emplace_back("troupe");
  std::vector<cell_result> results;
  for (const auto& config : cells) {
    cell_result cell{config, {}};
    scale_duration(cell.config, options.duration_scale);
    for (const auto& name : options.policies.empty() ? names : options.policies)
      if (!options.runs_only_for_thresholds || is_needed(cells, config, name))
        cell.policy_results.push_back({.policy = name, .skip_reason = skip_reason({name}, cell.config)});
    results.push_back(std::move(cell));
  }
  comparison_runner runner(results, options);
  if (const auto status = runner.run_all(); !status) return status.error();
  return results;
}

}  // namespace troupe::simulator
