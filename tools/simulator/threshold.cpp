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

threshold_result judge(const threshold& wanted, const figure_lookup& figure) {
  const auto own = figure(wanted.of, wanted.figure, {});
  const auto other =
      wanted.times.empty() ? std::optional<double>(1) : figure(wanted.times, wanted.figure, wanted.cell);
  const bool at_most = wanted.is == threshold::side::at_most;
  threshold_result into;
  into.text =
      wanted.of + " " + wanted.figure + " " + shown(own) + (at_most ? " <= " : " >= ") + shown(wanted.factor);
  if (!wanted.times.empty()) into.text += " x " + wanted.times + " " + shown(other);
  if (!wanted.cell.empty()) into.text += " (" + wanted.cell + ")";
  if (wanted.plus > 0) into.text += (at_most ? " + " : " - ") + shown(wanted.plus);
  if (!own || !other) return into;
  const double bound = wanted.factor * *other + (at_most ? wanted.plus : -wanted.plus);
  if (!wanted.times.empty() || wanted.plus > 0) into.text += " = " + shown(bound);
  const bool met = at_most ? *own <= bound : *own >= bound;
  into.state = met ? threshold_result::state::met : threshold_result::state::missed;
  return into;
}

}  // namespace troupe::simulator
