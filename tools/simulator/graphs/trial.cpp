#include "trial.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>

#include "../parallel.hpp"
#include "../text_table.hpp"

namespace troupe::simulator {

namespace {

struct graph_metric {
  const char* name;
  double graph_outcome::*value;
};
constexpr graph_metric graph_metrics[] = {
    {"goodput", &graph_outcome::goodput},      {"mean_ms", &graph_outcome::mean_ms},
    {"p50_ms", &graph_outcome::p50_ms},        {"p99_ms", &graph_outcome::p99_ms},
    {"wasted", &graph_outcome::wasted},        {"worst_entry", &graph_outcome::worst_entry},
    {"recovery_s", &graph_outcome::recovery_s}};

graph_outcome median_of(const std::vector<graph_outcome>& runs) {
  graph_outcome medians;
  for (const auto& metric : graph_metrics) {
    std::vector<double> values;
    for (const auto& run : runs) values.push_back(run.*metric.value);
    std::nth_element(values.begin(), values.begin() + static_cast<std::ptrdiff_t>(values.size() / 2),
                     values.end());
    medians.*metric.value = values[values.size() / 2];
  }
  return medians;
}

std::optional<double> find_graph_metric(const std::vector<graph_result>& results, const graph_result& current,
                                        const std::string& policy_name, const std::string& metric_name,
                                        const std::string& cell) {
  for (const auto& cell_result : results) {
    if (cell_result.cell.file != current.cell.file ||
        cell_result.cell.cell != (cell.empty() ? current.cell.cell : cell))
      continue;
    for (const auto& row : cell_result.rows)
      for (const auto& metric : graph_metrics)
        if (row.policy == policy_name && metric.name == metric_name) return row.median.*metric.value;
  }
  return std::nullopt;
}

}  // namespace

result<std::vector<graph_result>> run_graph_trials(std::vector<graph_scenario> cells,
                                                   const graph_trial_options& options) {
  for (const auto& name : options.policies)
    if (const auto found = find_graph_policy(name); !found) return found.error();
  struct policy_runs {
    std::size_t cell;
    const graph_policy* policy;
    std::vector<graph_outcome> outcomes;
  };
  std::vector<policy_runs> runs;
  const auto& requested = options.policies;
  for (std::size_t i = 0; i < cells.size(); ++i)
    for (const auto& policy : graph_policies()) {
      const auto& selected = requested.empty() ? cells[i].policies : requested;
      if (selected.empty() || std::find(selected.begin(), selected.end(), policy.name) != selected.end())
        runs.push_back({i, &policy, std::vector<graph_outcome>(options.seeds.size())});
    }
  for_each_in_parallel(runs.size() * options.seeds.size(), options.threads, [&](std::size_t index) {
    auto& job = runs[index / options.seeds.size()];
    const auto seed_index = index % options.seeds.size();
    job.outcomes[seed_index] = graph_world(cells[job.cell], *job.policy, options.seeds[seed_index]).run();
  });
  std::vector<graph_result> results;
  for (auto& cell : cells) results.push_back({std::move(cell), {}, {}});
  for (const auto& job : runs) results[job.cell].rows.push_back({job.policy->name, median_of(job.outcomes)});
  for (auto& cell_result : results)
    for (const auto& spec : cell_result.cell.thresholds)
      cell_result.threshold_results.push_back(evaluate_threshold(
          spec, [&](const std::string& policy_name, const std::string& metric_name, const std::string& cell) {
            return find_graph_metric(results, cell_result, policy_name, metric_name, cell);
          }));
  return results;
}

std::string format_comparison(const std::vector<graph_result>& results) {
  std::string text;
  std::string title;
  for (const auto& cell_result : results) {
    if (cell_result.cell.title != title) text += "\n" + (title = cell_result.cell.title) + "\n";
    table_rows lines = {
        {cell_result.cell.file + (cell_result.cell.cell.empty() ? "" : ": " + cell_result.cell.cell)}};
    for (const auto& metric : graph_metrics) lines[0].emplace_back(metric.name);
    for (const auto& row : cell_result.rows) {
      auto& line = lines.emplace_back(std::vector<std::string>{row.policy});
      for (const auto& metric : graph_metrics)
        line.push_back(simulator::format_number(row.median.*metric.value));
    }
    text += "\n" + format_columns(lines);
    for (const auto& check : cell_result.threshold_results)
      text += std::string(name_of(check.state)) + "  " + check.text + "\n";
  }
  return text;
}

std::string format_comparison_json(const std::vector<graph_result>& results,
                                   const graph_trial_options& options) {
  auto cells = nlohmann::ordered_json::array();
  for (const auto& cell_result : results) {
    nlohmann::ordered_json cell = {
        {"file", cell_result.cell.file}, {"cell", cell_result.cell.cell}, {"seeds", options.seeds}};
    for (const auto& row : cell_result.rows)
      for (const auto& metric : graph_metrics)
        cell["policies"][row.policy][metric.name] = row.median.*metric.value;
    for (const auto& check : cell_result.threshold_results)
      cell["thresholds"].push_back({{"threshold", check.text}, {"state", name_of(check.state)}});
    cells.push_back(std::move(cell));
  }
  return cells.dump(2) + "\n";
}

}  // namespace troupe::simulator
