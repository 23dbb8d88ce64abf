// Formatting of the numbers and lists in the dashboard's messages.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace troupe::dashboard {

/// Formats a share from 0 to 1 as "42%" or "0.4%".
std::string format_percent(double share);
/// Formats a count or a rate as "42" or "0.4".
std::string format_number(double value);
/// Formats a latency as "250 ms". A value above a day is formatted as a day.
std::string format_seconds(double seconds);
/// Returns "1 replica" or "3 replicas".
std::string pluralize(double count, std::string_view noun);
/// Returns "a", "a and b", "a, b and c", or "a, b, c and 5 more".
std::string list_names(const std::vector<std::string>& names);

}  // namespace troupe::dashboard
