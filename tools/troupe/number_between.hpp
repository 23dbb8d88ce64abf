// A range validator for floating-point options. Unlike `CLI::Range`, it rejects NaN.
#pragma once

#include <cstdlib>
#include <string>

#include <CLI/CLI.hpp>

namespace troupe {

/// Returns a validator that accepts numbers from `minimum` to `maximum`, inclusive. The bounds are strings,
/// such as "0.01", so that messages show them exactly as written.
inline CLI::Validator number_between(const std::string& minimum, const std::string& maximum) {
  const auto check = [=](const std::string& text) {
    const double value = std::strtod(text.c_str(), nullptr);
    const bool is_in_range = value >= std::stod(minimum) && value <= std::stod(maximum);
    return is_in_range ? "" : "'" + text + "' is not a number from " + minimum + " to " + maximum;
  };
  return {check, minimum + " to " + maximum};
}

}  // namespace troupe
