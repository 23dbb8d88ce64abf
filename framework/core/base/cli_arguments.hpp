// Prepares a command line for the parser CLI11.
#pragma once

#include <string>
#include <vector>

#include <troupe/result.hpp>

#include "base/redaction.hpp"

namespace troupe {

/// Returns the arguments after the program's name in reverse order, as CLI11 expects them.
///
/// Fails for a flag such as `--allow=`. CLI11 would take the next flag as its value, and accepting it as
/// empty would let an unset variable disable a security option.
inline result<std::vector<std::string>> to_cli11_arguments(int argc, const char* const* argv) {
  std::vector<std::string> arguments;
  bool is_past_options = false;
  for (int i = 1; i < argc; ++i) {
    const std::string argument = argv[i];
    is_past_options |= argument == "--";
    if (!is_past_options && argument.starts_with("--") && argument.find('=') == argument.size() - 1)
      return error{code::invalid_argument,
                   without_option_value(argument) +
                       " requires a value; for an empty one, pass \"\" as a separate argument"};
    arguments.push_back(argument);
  }
  return std::vector<std::string>(arguments.rbegin(), arguments.rend());
}

}  // namespace troupe
