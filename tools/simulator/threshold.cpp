#include "threshold.hpp"

#include "text_table.hpp"

namespace troupe::simulator {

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
