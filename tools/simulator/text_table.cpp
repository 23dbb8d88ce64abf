#include "text_table.hpp"

#include <cmath>
#include <cstdio>

#include "../lib/table.hpp"

namespace troupe::simulator {

std::string shown(double value) {
  char text[32];
  const double size = std::abs(value);
  if (size >= 100)
    std::snprintf(text, sizeof text, "%.0f", value);
  else if (size >= 10)
    std::snprintf(text, sizeof text, "%.1f", value);
  else
    std::snprintf(text, sizeof text, "%.3g", value);
  return text;
}

std::string shown(const std::optional<double>& value) { return value ? shown(*value) : "-"; }

std::string aligned(const rows& all) { return format_table(all, {align::left}, "  "); }

}  // namespace troupe::simulator
