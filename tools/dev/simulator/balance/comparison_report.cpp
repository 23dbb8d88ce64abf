// Formats the results of a policy comparison as text tables, JSON and SVG charts.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "../text_table.hpp"
#include "comparison.hpp"
#include "load/chart.hpp"

namespace troupe::simulator {

namespace {

/// Groups consecutive results by scenario file, preserving their order.
std::vector<std::vector<const cell_result*>> group_by_file(const std::vector<cell_result>& results) {
  std::vector<std::vector<const cell_result*>> files;
  for (const auto& cell : results) {
    if (files.empty() || files.back().front()->config.file != cell.config.file) files.emplace_back();
    files.back().push_back(&cell);
  }
  return files;
}

// Returns the names of the policies that ran in at least one of the given scenario variants.
std::vector<std::string> policy_columns(const std::vector<const cell_result*>& cells) {
  std::vector<std::string> names;
  for (const auto* cell : cells)
    for (const auto& entry : cell->policy_results)
      if (entry.skip_reason.empty() && std::find(names.begin(), names.end(), entry.policy) == names.end())
        names.push_back(entry.policy);
  return names;
}

std::vector<threshold_result> evaluate_file(const std::vector<const cell_result*>& cells) {
  std::vector<threshold_result> checks;
  for (const auto* cell : cells)
    for (const auto& limit : cell->config.thresholds) {
      auto& check = checks.emplace_back(evaluate_threshold(cells, *cell, limit));
      if (!cell->config.cell.empty()) check.text.insert(0, cell->config.cell + ": ");
    }
  return checks;
}

curve metric_curve(const std::vector<const cell_result*>& cells, const std::string& policy_name,
                   const std::string& metric_name) {
  curve line{policy_name, {}};
  for (const auto* cell : cells)
    if (const auto value = cell->metric(policy_name, metric_name))
      line.points.emplace_back(cell->config.x, *value);
  std::sort(line.points.begin(), line.points.end());
  return line;
}

// Charts the request rate of each of the first ten servers, averaged over half-second intervals.
chart request_rate_chart(const cell_result& cell, const policy_result& entry) {
  chart plot{
      cell.config.title + ": " + entry.policy, "time (s)", "requests/s per server", axis_scale::linear, {}};
  constexpr std::uint32_t max_curves = 10;
  const auto& series = entry.series;
  constexpr std::size_t rows_per_point = 5;
  for (std::uint32_t i = 0; i < std::min(series.servers, max_curves); ++i) {
    curve line{"server " + std::to_string(i), {}};
    for (std::size_t row = 0; row + rows_per_point <= series.rows(); row += rows_per_point) {
      double sum = 0;
      for (std::size_t k = 0; k < rows_per_point; ++k) sum += series.sent[(row + k) * series.servers + i];
      line.points.emplace_back(static_cast<double>(row) * to_seconds(time_series::step),
                               sum / rows_per_point / to_seconds(time_series::step));
    }
    plot.curves.push_back(std::move(line));
  }
  return plot;
}

}  // namespace

threshold_result evaluate_threshold(const std::vector<const cell_result*>& file_cells,
                                    const cell_result& cell, const threshold& limit) {
  return evaluate_threshold(limit, [&](const std::string& policy_name, const std::string& metric_name,
                                       const std::string& cell_label) {
    const cell_result* source = &cell;
    for (const auto* candidate : file_cells)
      if (!cell_label.empty() && candidate->config.cell == cell_label) source = candidate;
    return source->metric(policy_name, metric_name);
  });
}

std::vector<threshold_result> evaluate_thresholds(const std::vector<cell_result>& results) {
  std::vector<threshold_result> checks;
  for (const auto& cells : group_by_file(results))
    for (auto& check : evaluate_file(cells)) {
      check.text.insert(0, cells.front()->config.file + ": ");
      checks.push_back(std::move(check));
    }
  return checks;
}

std::string format_comparison(const std::vector<cell_result>& results) {
  std::string text;
  for (const auto& cells : group_by_file(results)) {
    const auto names = policy_columns(cells);
    text += cells.front()->config.file + ": " + cells.front()->config.title + "\n";
    table_rows table{{""}};
    table.front().insert(table.front().end(), names.begin(), names.end());
    for (const auto* cell : cells)
      for (const auto& metric_name : cell->config.metrics) {
        table.push_back({cell->config.cell + (cell->config.cell.empty() ? "" : ": ") + metric_name});
        for (const auto& name : names) table.back().push_back(format_number(cell->metric(name, metric_name)));
      }
    text += format_columns(table) + format_thresholds(evaluate_file(cells)) + "\n";
  }
  return text;
}

std::string format_comparison_json(const std::vector<cell_result>& results,
                                   const comparison_options& options) {
  nlohmann::ordered_json root;
  root["seeds"] = options.seeds;
  root["settings"] = options.settings;
  root["cells"] = nlohmann::ordered_json::array();
  std::vector<const cell_result*> file_cells;
  for (const auto& cell : results) {
    if (!file_cells.empty() && file_cells.front()->config.file != cell.config.file) file_cells.clear();
    if (file_cells.empty())
      for (const auto& other : results)
        if (other.config.file == cell.config.file) file_cells.push_back(&other);
    nlohmann::ordered_json cell_json;
    cell_json["scenario"] = cell.config.file;
    cell_json["title"] = cell.config.title;
    cell_json["cell"] = cell.config.cell;
    for (const auto& entry : cell.policy_results) {
      auto& policy_json = cell_json["policies"][entry.policy];
      if (!entry.skip_reason.empty()) {
        policy_json["absent"] = entry.skip_reason;
        continue;
      }
      policy_json["median"] = entry.metrics;
      policy_json["by_seed"] = entry.by_seed;
    }
    for (const auto& limit : cell.config.thresholds) {
      const auto evaluation = evaluate_threshold(file_cells, cell, limit);
      cell_json["thresholds"].push_back(
          {{"threshold", evaluation.text}, {"state", name_of(evaluation.state)}});
    }
    root["cells"].push_back(std::move(cell_json));
  }
  return root.dump(2) + "\n";
}

/// Splits the name of a scenario variant, such as "10 routers, report_delay 1s", for charting. Each distinct
/// `prefix` ("10 routers") gets its own chart, and `axis` ("report_delay") labels the x axis.
struct cell_name {
  std::string prefix, axis;

  explicit cell_name(const std::string& cell) {
    const auto comma = cell.rfind(", ");
    prefix = comma == std::string::npos ? "" : cell.substr(0, comma);
    const auto last = comma == std::string::npos ? cell : cell.substr(comma + 2);
    axis = last.substr(0, last.rfind(' '));
  }
};

result<void> write_grid_charts(const std::vector<const cell_result*>& cells,
                               const std::filesystem::path& directory) {
  const auto& first = cells.front()->config;
  std::map<std::string, std::vector<const cell_result*>> groups;
  for (const auto* cell : cells) groups[cell_name(cell->config.cell).prefix].push_back(cell);
  std::size_t number = 0;
  for (const auto& [prefix, group] : groups) {
    ++number;
    if (group.size() < 2) continue;
    const std::string& metric_name = first.metrics.front();
    chart plot{first.title + (prefix.empty() ? "" : "; " + prefix),
               cell_name(first.cell).axis,
               metric_name,
               axis_scale::logarithmic,
               {}};
    for (const auto& name : policy_columns(group))
      plot.curves.push_back(metric_curve(group, name, metric_name));
    const auto suffix = groups.size() > 1 ? "_" + std::to_string(number) : std::string();
    if (auto status = write_chart(plot, directory / (first.file + suffix + ".svg")); !status) return status;
  }
  return {};
}

result<void> write_charts(const std::vector<cell_result>& results, const std::filesystem::path& directory) {
  std::error_code ignored_error;
  std::filesystem::create_directories(directory, ignored_error);
  for (const auto& cells : group_by_file(results)) {
    const auto& first = cells.front()->config;
    std::set<double> x_values;
    for (const auto* cell : cells) x_values.insert(cell->config.x);
    if (x_values.size() > 1)
      if (auto status = write_grid_charts(cells, directory); !status) return status;
    for (const auto& cell : cells) {
      if (cell->config.incidents.empty()) continue;
      for (const auto& entry : cell->policy_results) {
        if (!entry.skip_reason.empty()) continue;
        const auto number = cells.size() > 1 ? "_" + std::to_string(&cell - cells.data() + 1) : std::string();
        const auto file = directory / (first.file + number + "_" + entry.policy + ".svg");
        if (auto status = write_chart(request_rate_chart(*cell, entry), file); !status) return status;
      }
    }
  }
  return {};
}

}  // namespace troupe::simulator
