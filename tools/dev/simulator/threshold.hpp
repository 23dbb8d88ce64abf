// Thresholds: pass/fail criteria on the metrics of a simulation, as in k6.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace troupe {
class section;
}  // namespace troupe

namespace troupe::simulator {

/// A bound on one metric of `subject`, which names a simulated policy, or is "troupe" for membership:
///
///   at_most:  metric(subject) <= factor * metric(baseline) + margin
///   at_least: metric(subject) >= factor * metric(baseline) - margin
///
/// If `baseline` is empty, metric(baseline) is 1, which makes the bound absolute.
struct threshold {
  std::string metric;
  std::string subject = "dynamic_score";
  double factor = 1;
  enum class bound_kind : bool { at_most, at_least } bound = bound_kind::at_most;
  /// What to compare with: another value of `subject`, "published" (the value in the literature), or
  /// "best_published" (the best of the published algorithms).
  std::string baseline;
  std::string cell;  // the scenario variant in which `baseline` is measured; if empty, the current one
  double margin = 0;
};

/// Reads a `[[threshold]]` table. `default_subject` applies if the table has no `subject` key.
threshold read_threshold(section& reader, std::string default_subject);

struct threshold_result {
  std::string text;  // for example, "dynamic_score p99_ms 206 <= 0.8 x best_published 272 = 218"
  enum class state : std::uint8_t { met, missed, unknown } state = state::unknown;
};

/// Returns the value of `metric` for `subject` in the scenario variant named `cell`, or nullopt if it was not
/// measured. An empty `cell` means the variant that is being evaluated.
using metric_lookup = std::function<std::optional<double>(
    const std::string& subject, const std::string& metric, const std::string& cell)>;
threshold_result evaluate_threshold(const threshold& spec, const metric_lookup& lookup);

/// Returns one indented line for each result.
std::string format_thresholds(const std::vector<threshold_result>& results);

/// Returns "met", "missed" or "unknown".
const char* name_of(enum threshold_result::state state);

}  // namespace troupe::simulator
