#include "trial.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>

#include "../parallel.hpp"
#include "../text_table.hpp"

namespace troupe::simulator {

namespace {

struct graph_figure {
  const char* name;
  double graph_outcome::*value;
};
constexpr graph_figure graph_figures[] = {
    {"goodput", &graph_outcome::goodput},      {"mean_ms", &graph_outcome::mean_ms},
    {"p50_ms", &graph_outcome::p50_ms},        {"p99_ms", &graph_outcome::p99_ms},
    {"wasted", &graph_outcome::wasted},        {"worst_entry", &graph_outcome::worst_entry},
    {"recovery_s", &graph_outcome::recovery_s}};

graph_outcome median_of(const std::vector<graph_outcome>& runs) {
  graph_outcome told;
  for (const auto& each : graph_figures) {
    std::vector<double> all;
    for (const auto& run : runs) all.push_back(run.*each.value);
    std::nth_element(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(all.size() / 2), all.end());
    told.*each.value = all[all.size() / 2];
  }
  return told;
}

std::optional<double> figure_of(const std::vector<graph_result>& all, const graph_result& where,
                                const std::string& who, const std::string& what, const std::string& cell) {
  for (const auto& one : all) {
    if (one.cell.file != where.cell.file || one.cell.cell != (cell.empty() ? where.cell.cell : cell))
      continue;
    for (const auto& row : one.rows)
      for (const auto& each : graph_figures)
        if (row.policy == who && each.name == what) return row.median.*each.value;
  }
  return std::nullopt;
}

}  // namespace

result<std::vector<graph_result>> hold_graph_trials(std::vector<graph_scenario> cells,
                                                    const graph_trial_options& how) {
  for (const auto& each : how.policies)
    if (const auto found = find_graph_policy(each); !found) return found.error();
  struct run {
    std::size_t cell;
    const graph_policy* who;
    std::vector<graph_outcome> told;
  };
  std::vector<run> runs;
  const auto& chosen = how.policies;
  for (std::size_t i = 0; i < cells.size(); ++i)
    for (const auto& who : graph_policies()) {
      const auto& wanted = chosen.empty() ? cells[i].policies : chosen;
      if (wanted.empty() || std::find(wanted.begin(), wanted.end(), who.name) != wanted.end())
        runs.push_back({i, &who, std::vector<graph_outcome>(how.seeds.size())});
    }
  for_each_in_parallel(runs.size() * how.seeds.size(), how.threads, [&](std::size_t at) {
    auto& one = runs[at / how.seeds.size()];
    const auto seed = at % how.seeds.size();
    one.told[seed] = graph_world(cells[one.cell], *one.who, how.seeds[seed]).run();
  });
  std::vector<graph_result> all;
  for (auto& each : cells) all.push_back({std::move(each), {}, {}});
  for (const auto& each : runs) all[each.cell].rows.push_back({each.who->name, median_of(each.told)});
  for (auto& one : all)
    for (const auto& wanted : one.cell.thresholds)
      one.verdicts.push_back(
          judge(wanted, [&](const std::string& who, const std::string& what, const std::string& cell) {
            return figure_of(all, one, who, what, cell);
          }));
  return all;
}

std::string table(const std::vector<graph_result>& all) {
  std::string text;
  std::string title;
  for (const auto& one : all) {
    if (one.cell.title != title) text += "\n" + (title = one.cell.title) + "\n";
    rows shown = {{one.cell.file + (one.cell.cell.empty() ? "" : ": " + one.cell.cell)}};
    for (const auto& each : graph_figures) shown[0].emplace_back(each.name);
    for (const auto& row : one.rows) {
      auto& line = shown.emplace_back(std::vector<std::string>{row.policy});
      for (const auto& each : graph_figures) line.push_back(simulator::shown(row.median.*each.value));
    }
    text += "\n" + aligned(shown);
    for (const auto& each : one.verdicts) text += std::string(name_of(each.state)) + "  " + each.text + "\n";
  }
  return text;
}

std::string json(const std::vector<graph_result>& all, const graph_trial_options& how) {
  auto cells = nlohmann::ordered_json::array();
  for (const auto& one : all) {
    nlohmann::ordered_json cell = {{"file", one.cell.file}, {"cell", one.cell.cell}, {"seeds", how.seeds}};
    for (const auto& row : one.rows)
      for (const auto& each : graph_figures) cell["policies"][row.policy][each.name] = row.median.*each.value;
    for (const auto& each : one.verdicts)
      cell["thresholds"].push_back({{"threshold", each.text}, {"state", name_of(each.state)}});
    cells.push_back(std::move(cell));
  }
  return cells.dump(2) + "\n";
}

}  // namespace troupe::simulator
