#include "threshold.hpp"

#include "load/scenario_reader.hpp"
#include "text_table.hpp"

namespace troupe::simulator {

threshold read_threshold(section& reader, std::string default_subject) {
  threshold spec;
  spec.subject = std::move(default_subject);
  reader.read_string("metric", spec.metric);
  reader.read_string("subject", spec.subject);
  if (reader.has("at_least")) spec.bound = threshold::bound_kind::at_least;
  reader.read_number("at_most", spec.factor, 0, 1e9);
  reader.read_number("at_least", spec.factor, 0, 1e9);
  reader.read_string("baseline", spec.baseline);
  reader.read_string("cell", spec.cell);
  reader.read_number("margin", spec.margin, 0, 1e9);
  if (spec.metric.empty()) reader.report_error("[[threshold]] is missing the required key 'metric'");
  return spec;
}

const char* name_of(enum threshold_result::state state) {
  switch (state) {
    case threshold_result::state::met:
      return "met";
    case threshold_result::state::missed:
      return "missed";
    case threshold_result::state::unknown:
      return "unknown";
  }
  return "unknown";
}

std::string format_thresholds(const std::vector<threshold_result>& results) {
  std::string text;
  for (const auto& check : results)
    text += std::string("  ") + name_of(check.state) + ": " + check.text + "\n";
  return text;
}

threshold_result evaluate_threshold(const threshold& spec, const metric_lookup& lookup) {
  const auto value = lookup(spec.subject, spec.metric, {});
  const auto baseline_value =
      spec.baseline.empty() ? std::optional<double>(1) : lookup(spec.baseline, spec.metric, spec.cell);
  const bool at_most = spec.bound == threshold::bound_kind::at_most;
  threshold_result check;
  check.text = spec.subject + " " + spec.metric + " " + format_number(value) + (at_most ? " <= " : " >= ") +
               format_number(spec.factor);
  if (!spec.baseline.empty()) check.text += " x " + spec.baseline + " " + format_number(baseline_value);
  if (!spec.cell.empty()) check.text += " (" + spec.cell + ")";
  if (spec.margin > 0) check.text += (at_most ? " + " : " - ") + format_number(spec.margin);
  if (!value || !baseline_value) return check;
  const double limit = spec.factor * *baseline_value + (at_most ? spec.margin : -spec.margin);
  if (!spec.baseline.empty() || spec.margin > 0) check.text += " = " + format_number(limit);
  const bool met = at_most ? *value <= limit : *value >= limit;
  check.state = met ? threshold_result::state::met : threshold_result::state::missed;
  return check;
}

}  // namespace troupe::simulator
