#include "trial.hpp"

#include <algorithm>
#include <atomic>
#include <mutex>

#include "../../lib/median.hpp"
#include "../parallel.hpp"
#include "../progress.hpp"
#include "random_faults.hpp"

namespace troupe::simulator {

namespace {

/// Clusters with more nodes than this are simulated one at a time, to limit memory use. A cluster of this
/// size needs up to 1 GB, and one of 10,000 nodes needs 11 GB.
constexpr std::uint32_t max_parallel_nodes = 4000;

struct trial_job {
  std::size_t cell = 0, seed = 0;
};

std::string describe_violation(const violation& failure) {
  return "invariant " + std::to_string(failure.invariant) + " violated at " +
         format_duration(failure.at.time_since_epoch() - 1h) + ": " + failure.text;
}

void aggregate_outcomes(trial_result& aggregate, std::vector<cluster_outcome>& outcomes,
                        const std::vector<std::uint64_t>& seeds) {
  std::map<std::string, std::vector<double>> samples;
  for (std::size_t k = 0; k < outcomes.size(); ++k) {
    auto& run_outcome = outcomes[k];
    for (const auto& [name, value] : run_outcome.metrics) aggregate.by_seed[name].push_back(value);
    for (const auto& [name, values] : run_outcome.samples)
      samples[name].insert(samples[name].end(), values.begin(), values.end());
    for (const auto& [name, count] : run_outcome.fired_faults) aggregate.fired_faults[name] += count;
    if (run_outcome.first_violation && !aggregate.first_violation) {
      aggregate.first_violation = run_outcome.first_violation;
      aggregate.violation_seed = seeds[k];
    }
  }
  for (const auto& [name, values] : aggregate.by_seed) aggregate.metrics[name] = median(values);
  add_quantiles(samples, aggregate.metrics);
  aggregate.time_series = std::move(outcomes.front().time_series);
}

}  // namespace

std::optional<double> trial_result::find_metric(const std::string& subject, const std::string& name) const {
  if (subject == "published") {
    for (const auto& published : config.published)
      if (published.metric == name) return published.value;
    return std::nullopt;
  }
  const auto found = metrics.find(name);
  return subject == "troupe" && found != metrics.end() ? std::optional(found->second) : std::nullopt;
}

std::vector<trial_result> run_trials(std::vector<cluster_scenario> cells, const trial_options& options) {
  std::vector<trial_result> results;
  std::vector<trial_job> jobs;
  std::vector<std::vector<cluster_outcome>> outcomes;
  std::vector<std::vector<std::uint64_t>> seeds;
  for (auto& config : cells) {
    for (const auto& [name, value] : options.settings) config.settings[name] = value;
    trial_result cell{std::move(config), {}};
    seeds.push_back(cell.config.seed > 0 ? std::vector{cell.config.seed} : options.seeds);
    outcomes.emplace_back(cell.config.covered_by.empty() ? seeds.back().size() : 0);
    for (std::size_t k = 0; k < outcomes.back().size(); ++k) jobs.push_back({results.size(), k});
    results.push_back(std::move(cell));
  }
  // Jobs that need a lot of memory or measure CPU time run first, one at a time. The rest run in parallel,
  // largest first, so that the threads finish at about the same time.
  const auto must_run_alone = [&](const trial_job& entry) {
    const auto& config = results[entry.cell].config;
    return config.nodes > max_parallel_nodes || std::find(config.metrics.begin(), config.metrics.end(),
                                                          "cpu_us_per_node_s") != config.metrics.end();
  };
  std::stable_sort(jobs.begin(), jobs.end(), [&](const trial_job& a, const trial_job& b) {
    return std::pair(must_run_alone(a), results[a.cell].config.nodes) >
           std::pair(must_run_alone(b), results[b.cell].config.nodes);
  });
  const auto first_parallel = std::partition_point(jobs.begin(), jobs.end(), must_run_alone);
  progress bar(jobs.size());
  const auto run_job = [&](const trial_job& entry) {
    const auto& cell = results[entry.cell];
    outcomes[entry.cell][entry.seed] = run_scenario(cell.config, seeds[entry.cell][entry.seed]);
    bar.advance(cell.config.file + " " + cell.config.cell);
  };
  std::for_each(jobs.begin(), first_parallel, run_job);
  for_each_in_parallel(
      static_cast<std::size_t>(jobs.end() - first_parallel), options.threads,
      [&](std::size_t index) { run_job(first_parallel[static_cast<std::ptrdiff_t>(index)]); });
  for (std::size_t c = 0; c < results.size(); ++c)
    if (!outcomes[c].empty()) aggregate_outcomes(results[c], outcomes[c], seeds[c]);
  return results;
}

std::string describe_first_violation(const std::vector<trial_result>& results) {
  for (const auto& cell : results)
    if (cell.first_violation)
      return cell.config.file + " " + cell.config.cell + ", seed " + std::to_string(cell.violation_seed) +
             ", " + describe_violation(*cell.first_violation) + "\n";
  return {};
}

schedules_result run_schedules(std::uint64_t first_seed, std::uint64_t count, unsigned threads) {
  schedules_result summary;
  progress bar(count);
  std::mutex mutex;
  std::atomic<std::uint64_t> failing_seed{~std::uint64_t{0}};
  std::string failure_text;
  for_each_in_parallel(count, threads, [&](std::size_t index) {
    const auto seed = first_seed + index;
    if (seed > failing_seed) return;
    const auto schedule = random_schedule(seed);
    auto run_outcome = run_scenario(schedule, seed);
    const std::lock_guard lock(mutex);
    ++summary.runs;
    summary.false_deaths += run_outcome.metrics["false_deaths"];
    summary.wrong_deaths += run_outcome.metrics["wrong_deaths"];
    for (const auto& [name, number] : run_outcome.fired_faults) summary.fired_faults[name] += number;
    if (run_outcome.first_violation && seed < failing_seed) {
      failing_seed = seed;
      failure_text = "seed " + std::to_string(seed) + ", " + describe_violation(*run_outcome.first_violation);
    }
    bar.advance(schedule.title);
  });
  if (failing_seed == ~std::uint64_t{0}) return summary;
  summary.failing = shrink(random_schedule(failing_seed), [&](const cluster_scenario& smaller) {
    return run_scenario(smaller, failing_seed).first_violation.has_value();
  });
  const auto minimized_outcome = run_scenario(*summary.failing, failing_seed);
  summary.failure_message = failure_text;
  if (minimized_outcome.first_violation)
    summary.failure_message += "\nminimized to " + std::to_string(summary.failing->nodes) + " nodes and " +
                               std::to_string(summary.failing->faults.size()) +
                               " faults: " + describe_violation(*minimized_outcome.first_violation);
  return summary;
}

}  // namespace troupe::simulator
