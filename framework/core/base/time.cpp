#include <array>
#include <charconv>
#include <cmath>
#include <cstdio>

#include <troupe/time.hpp>

namespace troupe {

namespace {

struct unit {
  std::string_view name;
  double nanos;
};

constexpr std::array<unit, 6> units = {
    {{"ns", 1}, {"us", 1e3}, {"ms", 1e6}, {"s", 1e9}, {"m", 60e9}, {"h", 3600e9}}};
constexpr double max_nanos = 24 * 3600e9;

}  // namespace

result<duration> parse_duration(std::string_view text) {
  double number = 0;
  const auto [rest, parse_error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (parse_error == std::errc{} && number >= 0) {
    const std::string_view name(rest, text.data() + text.size());
    for (const auto& candidate : units)
      if (name == candidate.name && number * candidate.nanos <= max_nanos)
        return duration(std::llround(number * candidate.nanos));
  }
  return error{code::invalid_argument, "'" + std::string(text) +
                                           "' is not a valid duration; use a number and a unit, such as "
                                           "250us, 300ms, 1.5s, 2m or 1h, up to 24h"};
}

std::string format_duration(duration value) {
  const auto nanos = static_cast<double>(value.count());
  const double magnitude = std::abs(nanos);
  // Switch to the next unit as soon as rounding to three digits would reach it: 999.7 us is shown as 1 ms.
  const unit& display_unit = magnitude < 999.5          ? units[0]
                             : magnitude < 999.5e3      ? units[1]
                             : magnitude < 999.5e6      ? units[2]
                             : magnitude < 119.5e9      ? units[3]
                             : magnitude < 119.5 * 60e9 ? units[4]
                                                        : units[5];
  const double number = nanos / display_unit.nanos;
  std::array<char, 48> text{};
  // `%.3g` uses an exponent for 999.5 and above. Only values in hours can be that large.
  std::snprintf(text.data(), text.size(), std::abs(number) < 999.5 ? "%.3g %.*s" : "%.0f %.*s", number,
                static_cast<int>(display_unit.name.size()), display_unit.name.data());
  return text.data();
}

}  // namespace troupe
