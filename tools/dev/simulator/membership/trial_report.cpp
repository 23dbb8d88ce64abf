// Formats the results of membership simulations as a table, as JSON and as charts.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "../text_table.hpp"
#include "load/chart.hpp"
#include "trial.hpp"

namespace troupe::simulator {

namespace {

/// Groups consecutive results that come from the same scenario file.
std::vector<std::vector<const trial_result*>> group_by_file(const std::vector<trial_result>& results) {
  std::vector<std::vector<const trial_result*>> files;
  for (const auto& cell : results) {
    if (files.empty() || files.back().front()->config.file != cell.config.file) files.emplace_back();
    files.back().push_back(&cell);
  }
  return files;
}

/// A metric named "sum of X" is the sum of the metric X over all variants of a scenario.
constexpr std::string_view sum_prefix = "sum of ";

bool is_sum(const std::string& metric) { return metric.starts_with(sum_prefix); }

std::optional<double> sum_over_cells(const std::vector<const trial_result*>& file, const std::string& subject,
                                     const std::string& metric) {
  double total = 0;
  for (const auto* cell : file) {
    const auto value = cell->find_metric(subject, metric);
    if (!value) return std::nullopt;
    total += *value;
  }
  return total;
}

std::optional<double> metric_in(const std::vector<const trial_result*>& file, const trial_result& cell,
                                const std::string& subject, const std::string& metric) {
  if (is_sum(metric) && subject != "published")
    return sum_over_cells(file, subject, metric.substr(sum_prefix.size()));
  return cell.find_metric(subject, metric);
}

threshold_result evaluate_threshold(const std::vector<const trial_result*>& file, const trial_result& cell,
                                    const threshold& spec) {
  return evaluate_threshold(
      spec, [&](const std::string& subject, const std::string& metric, const std::string& cell_label) {
        const auto* target_cell = &cell;
        for (const auto* candidate : file)
          if (!cell_label.empty() && candidate->config.cell == cell_label) target_cell = candidate;
        return metric_in(file, *target_cell, subject, metric);
      });
}

std::optional<double> ratio(const std::optional<double>& value, const std::optional<double>& reference) {
  if (!value || !reference || *reference == 0) return std::nullopt;
  return *value / *reference;
}

std::vector<threshold_result> evaluate_file(const std::vector<const trial_result*>& cells) {
  std::vector<threshold_result> checks;
  for (const auto* cell : cells)
    for (const auto& spec : cell->config.thresholds) {
      if (is_sum(spec.metric) && cell != cells.front()) continue;
      auto& check = checks.emplace_back(evaluate_threshold(cells, *cell, spec));
      if (!cell->config.cell.empty() && !is_sum(spec.metric)) check.text.insert(0, cell->config.cell + ": ");
    }
  return checks;
}

std::string threshold_lines(const std::vector<const trial_result*>& cells) {
  auto text = format_thresholds(evaluate_file(cells));
  for (const auto* cell : cells) {
    if (cell->first_violation)
      text += "  violated: " + (cell->config.cell.empty() ? "" : cell->config.cell + ": ") + "invariant " +
              std::to_string(cell->first_violation->invariant) + " with seed " +
              std::to_string(cell->violation_seed) + ": " + cell->first_violation->text + "\n";
  }
  return text;
}

std::string fired_faults_line(const std::vector<const trial_result*>& cells) {
  std::map<std::string, std::uint64_t> totals;
  for (const auto* cell : cells)
    for (const auto& [name, count] : cell->fired_faults) totals[name] += count;
  std::string text;
  for (const auto& [name, count] : totals)
    text += (text.empty() ? "" : ", ") + name + " " + std::to_string(count);
  return text.empty() ? text : "  injected faults: " + text + "\n";
}

std::string footnote_lines(const std::vector<const trial_result*>& cells) {
  std::set<std::string> printed;
  std::string text;
  for (const auto* cell : cells) {
    for (const auto& published : cell->config.published)
      if (!published.source.empty() && printed.insert(published.metric + published.source).second)
        text += "  published " + published.metric + ": " + published.source + "\n";
    if (!cell->config.remark.empty() && printed.insert(cell->config.remark).second)
      text += "  " + cell->config.remark + "\n";
  }
  return text;
}

curve metric_curve(const std::vector<const trial_result*>& cells, const std::string& subject,
                   const std::string& metric) {
  curve series{subject, {}};
  for (const auto* cell : cells)
    if (const auto value = cell->find_metric(subject, metric))
      series.points.emplace_back(cell->config.x, *value);
  std::sort(series.points.begin(), series.points.end());
  return series;
}

chart time_series_chart(const trial_result& cell, const char* label, double second_sample::*metric) {
  curve series{"troupe", {}};
  for (std::size_t k = 0; k < cell.time_series.size(); ++k)
    series.points.emplace_back(static_cast<double>(k + 1), cell.time_series[k].*metric);
  return {cell.config.title, "seconds", label, axis_scale::linear, {series}};
}

}  // namespace

std::vector<threshold_result> evaluate_thresholds(const std::vector<trial_result>& results) {
  std::vector<threshold_result> checks;
  for (const auto& cells : group_by_file(results))
    for (auto& check : evaluate_file(cells)) {
      check.text.insert(0, cells.front()->config.file + ": ");
      checks.push_back(std::move(check));
    }
  return checks;
}

std::string format_comparison(const std::vector<trial_result>& results) {
  std::string text;
  for (const auto& cells : group_by_file(results)) {
    const auto& config = cells.front()->config;
    text += config.file + ": " + config.title + "\n";
    if (!config.covered_by.empty()) {
      text += "  covered by " + config.covered_by + "\n" + footnote_lines(cells) + "\n";
      continue;
    }
    table_rows lines{{"", "troupe", "published", "troupe/published"}};
    for (const auto* cell : cells)
      for (const auto& metric : cell->config.metrics) {
        if (is_sum(metric) && cell != cells.back()) continue;
        const bool has_cell_prefix = !cell->config.cell.empty() && !is_sum(metric);
        lines.push_back({(has_cell_prefix ? cell->config.cell + ": " : "") + metric});
        lines.back().push_back(format_number(metric_in(cells, *cell, "troupe", metric)));
        const auto published = cell->find_metric("published", metric);
        lines.back().push_back(format_number(published));
        lines.back().push_back(format_number(ratio(metric_in(cells, *cell, "troupe", metric), published)));
      }
    text += format_columns(lines) + threshold_lines(cells) + fired_faults_line(cells) +
            footnote_lines(cells) + "\n";
  }
  return text;
}

std::string format_comparison_json(const std::vector<trial_result>& results, const trial_options& options) {
  nlohmann::ordered_json root;
  root["seeds"] = options.seeds;
  root["settings"] = options.settings;
  root["cells"] = nlohmann::ordered_json::array();
  for (const auto& file : group_by_file(results))
    for (const auto* cell : file) {
      nlohmann::ordered_json cell_json;
      cell_json["scenario"] = cell->config.file;
      cell_json["title"] = cell->config.title;
      cell_json["cell"] = cell->config.cell;
      if (!cell->config.covered_by.empty()) cell_json["shown_by"] = cell->config.covered_by;
      cell_json["metrics"] = cell->metrics;
      cell_json["by_seed"] = cell->by_seed;
      cell_json["fired"] = cell->fired_faults;
      if (cell->first_violation)
        cell_json["broken"] = {{"rule", cell->first_violation->invariant},
                               {"seed", cell->violation_seed},
                               {"text", cell->first_violation->text}};
      for (const auto& published : cell->config.published)
        cell_json["published"][published.metric] = {{"value", published.value}, {"source", published.source}};
      for (const auto& spec : cell->config.thresholds) {
        const auto check = evaluate_threshold(file, *cell, spec);
        cell_json["thresholds"].push_back({{"threshold", check.text}, {"state", name_of(check.state)}});
      }
      root["cells"].push_back(std::move(cell_json));
    }
  return root.dump(2) + "\n";
}

result<void> write_charts(const std::vector<trial_result>& results, const std::filesystem::path& directory) {
  std::error_code ignored;
  std::filesystem::create_directories(directory, ignored);
  for (const auto& cells : group_by_file(results)) {
    const auto& config = cells.front()->config;
    if (!config.covered_by.empty()) continue;
    std::set<double> x_values;
    for (const auto* cell : cells) x_values.insert(cell->config.x);
    if (x_values.size() > 1)
      for (const auto& metric : config.metrics) {
        chart plot{config.title, "", metric, axis_scale::linear, {}};
        plot.curves.push_back(metric_curve(cells, "troupe", metric));
        const auto file = directory / (config.file + "_" + metric + ".svg");
        if (auto status = write_chart(plot, file); !status) return status;
      }
    for (const auto& cell : cells) {
      const auto number = cells.size() > 1 ? "_" + std::to_string(&cell - cells.data() + 1) : std::string();
      const auto chart_path = [&](const char* suffix) {
        return directory / (config.file + number + "_" + suffix + ".svg");
      };
      const std::pair<const char*, chart> charts[] = {
          {"bytes", time_series_chart(*cell, "bytes/s per node", &second_sample::bytes_per_node)},
          {"convergence", time_series_chart(*cell, "wrong view entries", &second_sample::disagreements)},
          {"false_positives",
           time_series_chart(*cell, "cumulative false positives", &second_sample::false_positives)}};
      for (const auto& [suffix, plot] : charts)
        if (auto status = write_chart(plot, chart_path(suffix)); !status) return status;
    }
  }
  return {};
}

}  // namespace troupe::simulator
