// A check of an option that is a number with a fraction. CLI11's own range lets "nan" pass.
#pragma once

#include <cstdlib>
#include <string>

#include <CLI/CLI.hpp>

namespace troupe {

/// The bounds as they are to be shown: "0.01".
inline CLI::Validator number_between(const std::string& least, const std::string& most) {
  const auto check = [=](const std::string& text) {
    const double value = std::strtod(text.c_str(), nullptr);
    const bool fits = value >= std::stod(least) && value <= std::stod(most);
    return fits ? "" : "'" + text + "' is no number from " + least + " to " + most;
  };
  return {check, least + " to " + most};
}

}  // namespace troupe
