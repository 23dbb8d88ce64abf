// Redaction of keys and passwords from messages that echo user input. All functions are thread-safe.
#pragma once

#include <string>
#include <string_view>

namespace troupe {

/// The placeholder that is shown instead of a redacted value.
inline constexpr std::string_view redacted = "(not shown: it may contain a secret)";

/// Returns true if `input` contains `=`, `@` or a line break. Every cluster key, PEM block, connection string
/// and URL with credentials contains one of these, whereas ordinary names, numbers, addresses and paths do
/// not.
inline bool may_contain_secret(std::string_view input) {
  return input.find_first_of("=@\n") != std::string_view::npos;
}

/// Returns `input`, or `redacted` if it may contain a secret.
inline std::string redact(std::string_view input) {
  return std::string(may_contain_secret(input) ? redacted : input);
}

/// Strips the value from a command-line option: "--key=abc" becomes "--key". If the name is followed by a
/// character other than `=`, an ellipsis marks the omission: "--key abc" becomes "--key...".
inline std::string without_option_value(std::string_view argument) {
  const auto end =
      argument.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.");
  const bool is_malformed = end != std::string_view::npos && argument[end] != '=';
  return std::string(argument.substr(0, end)) + (is_malformed ? "..." : "");
}

}  // namespace troupe
