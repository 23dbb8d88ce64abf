#include "text_table.hpp"

#include <cmath>
#include <cstdio>

#include "../../troupe/table.hpp"

namespace troupe::simulator {

std::string format_number(double value) {
  char text[32];
  const double magnitude = std::abs(value);
  if (magnitude >= 100)
    std::snprintf(text, sizeof text, "%.0f", value);
  else if (magnitude >= 10)
    std::snprintf(text, sizeof text, "%.1f", value);
  else
    std::snprintf(text, sizeof text, "%.3g", value);
  return text;
}

std::string format_number(const std::optional<double>& value) { return value ? format_number(*value) : "-"; }

std::string format_columns(const table_rows& lines) { return format_table(lines, {align::left}, "  "); }

}  // namespace troupe::simulator
