#include "results.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <utility>

#include "../../lib/median.hpp"

namespace troupe::load_balancing {

namespace {

using json = nlohmann::ordered_json;

row make_row(const observation& observed, const executions& executed) {
  row new_row{static_cast<double>(observed.measured.calls.calls),
              static_cast<double>(observed.measured.calls.failed),
              to_millis(observed.measured.calls.p50),
              to_millis(observed.measured.calls.p99),
              to_millis(observed.measured.calls.p999),
              {},
              observed.measured.attempts_per_call,
              observed.measured.first_failure};
  if (const auto affected = affected_replica(observed.scenario_id); !affected.empty()) {
    const auto counts = executed.count(observed.slices.measured, affected);
    new_row.affected_share =
        counts.total == 0 ? 0 : static_cast<double>(counts.on_node) / static_cast<double>(counts.total);
  }
  return new_row;
}

row median_row(const std::vector<row>& rounds) {
  row medians;
  for (double row::*const field :
       {&row::calls, &row::failed, &row::p50_ms, &row::p99_ms, &row::p999_ms, &row::attempts}) {
    std::vector<double> values;
    for (const auto& round_row : rounds) values.push_back(round_row.*field);
    medians.*field = median(std::move(values));
  }
  std::vector<double> shares;
  for (const auto& round_row : rounds) {
    if (round_row.affected_share) shares.push_back(*round_row.affected_share);
    if (medians.first_failure.empty()) medians.first_failure = round_row.first_failure;
  }
  if (!shares.empty()) medians.affected_share = median(std::move(shares));
  return medians;
}

std::string format_cells(const row& values) {
  std::array<char, 128> text{};
  std::string share = "-";
  if (values.affected_share) {
    std::snprintf(text.data(), text.size(), "%.1f%%", *values.affected_share * 100);
    share = text.data();
  }
  std::snprintf(text.data(), text.size(), "%7.0f %6.0f %6.1f %7.1f %7.1f %6s %5.2f", values.calls,
                values.failed, values.p50_ms, values.p99_ms, values.p999_ms, share.c_str(), values.attempts);
  return text.data();
}

}  // namespace

results aggregate(const std::vector<std::string>& policies, const std::vector<observation>& observations,
                  const executions& executed) {
  results report;
  report.policies = policies;
  std::map<results::key, std::vector<row>> rounds;
  for (const auto& observed : observations) {
    const auto policy = std::find(policies.begin(), policies.end(), observed.policy) - policies.begin();
    rounds[{observed.scenario_id, static_cast<std::size_t>(policy), observed.kind}].push_back(
        make_row(observed, executed));
    if (observed.kind != call_kind::non_idempotent) continue;
    for (const auto slice : {observed.slices.warm_up, observed.slices.measured}) {
      report.non_idempotent_executions += executed.count(slice, "").total;
      report.duplicated_calls += executed.count_duplicates(slice);
    }
  }
  for (const auto& [key, round_rows] : rounds) report.rows[key] = median_row(round_rows);
  return report;
}

std::string format_table(const results& report) {
  constexpr auto columns = "  calls failed    p50     p99   p99.9  share  att.";
  std::string text;
  std::optional<scenario> previous_scenario;
  std::array<char, 256> line{};
  for (const auto& [key, idempotent] : report.rows) {
    if (key.kind != call_kind::idempotent) continue;
    if (previous_scenario != key.scenario_id) {
      text += "\n" + std::string(to_string(key.scenario_id)) + ": " +
              std::string(description_of(key.scenario_id)) + "\n";
      std::snprintf(line.data(), line.size(), "%-15s %-50s | %s\n%-15s %-50s | %s\n", "",
                    "  idempotent calls (with retries and hedging)",
                    "  non-idempotent calls (load balancing only)", "", columns, columns);
      text += line.data();
    }
    previous_scenario = key.scenario_id;
    const auto non_idempotent = report.rows.find({key.scenario_id, key.policy, call_kind::non_idempotent});
    std::snprintf(line.data(), line.size(), "%-15s %s | %s\n", report.policies[key.policy].c_str(),
                  format_cells(idempotent).c_str(),
                  non_idempotent == report.rows.end() ? "" : format_cells(non_idempotent->second).c_str());
    text += line.data();
  }
  text +=
      "\nLatencies are in ms, for successful calls, measured from the scheduled send time.\n"
      "share: the affected replica's share of all executions. att.: attempts per call.\n\n";
  text += std::to_string(report.non_idempotent_executions) + " executions of non-idempotent calls, " +
          std::to_string(report.duplicated_calls) + " calls executed more than once\n";
  return text;
}

std::string format_json(const results& report, const load_plan& load, double seconds, unsigned rounds) {
  json rows = json::array();
  for (const auto& [key, values] : report.rows)
    rows.push_back({{"scenario", to_string(key.scenario_id)},
                    {"policy", report.policies[key.policy]},
                    {"calls", to_string(key.kind)},
                    {"made", values.calls},
                    {"failed", values.failed},
                    {"p50Ms", values.p50_ms},
                    {"p99Ms", values.p99_ms},
                    {"p999Ms", values.p999_ms},
                    {"shareOfAffected", values.affected_share ? json(*values.affected_share) : json()},
                    {"attemptsPerCall", values.attempts},
                    {"firstFailure", values.first_failure.empty() ? json() : json(values.first_failure)}});
  const json document = {{"transport", "Unix"},
                         {"perSecond", load.per_second},
                         {"workMs", to_millis(load.mean_service_time)},
                         {"seconds", seconds},
                         {"seed", load.seed},
                         {"rounds", rounds},
                         {"replicas", replicas},
                         {"nonIdempotentExecutions", report.non_idempotent_executions},
                         {"nonIdempotentExecutedAgain", report.duplicated_calls},
                         {"rows", std::move(rows)}};
  return document.dump(2) + "\n";
}

}  // namespace troupe::load_balancing
