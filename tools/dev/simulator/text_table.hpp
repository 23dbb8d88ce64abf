// Helpers for printing results as text tables.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace troupe::simulator {

/// Formats `value` with three significant digits, or as an integer if it is 100 or more.
std::string format_number(double value);
/// Formats `value` like the overload above, or returns "-" if it is empty.
std::string format_number(const std::optional<double>& value);

using table_rows = std::vector<std::vector<std::string>>;

/// Formats a table with the first column left-aligned and the others right-aligned.
std::string format_columns(const table_rows& lines);

}  // namespace troupe::simulator
