#include "dashboard/core/text_format.hpp"

#include <algorithm>
#include <array>
#include <cstdio>

#include <troupe/time.hpp>

namespace troupe::dashboard {

std::string format_percent(double share) { return format_number(100 * share) + "%"; }

std::string format_number(double value) {
  std::array<char, 32> buffer{};
  std::snprintf(buffer.data(), buffer.size(), value < 10 ? "%.1f" : "%.0f", value);
  std::string text = buffer.data();
  if (text.ends_with(".0")) text.resize(text.size() - 2);
  return text == "0" && value > 0 ? "less than 0.1" : text;
}

std::string format_seconds(double seconds) {
  auto text = format_duration(from_seconds(std::min(seconds, to_seconds(24h))));
  if (text.ends_with("us")) text.replace(text.size() - 2, 1, "µ");  // as elsewhere on the page
  return text;
}

std::string pluralize(double count, std::string_view noun) {
  const auto number = format_number(count);
  return number + " " + std::string(noun) + (number == "1" ? "" : "s");
}

std::string list_names(const std::vector<std::string>& names) {
  constexpr std::size_t max_names = 3;
  std::string text;
  for (std::size_t i = 0; i < std::min(names.size(), max_names); ++i)
    text += (i == 0 ? "" : i + 1 == names.size() ? " and " : ", ") + names[i];
  if (names.size() > max_names) text += " and " + std::to_string(names.size() - max_names) + " more";
  return text;
}

}  // namespace troupe::dashboard
