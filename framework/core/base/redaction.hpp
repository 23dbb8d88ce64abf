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
bool may_contain_secret(std::string_view input);

/// Returns `input`, or `redacted` if it may contain a secret.
std::string redact(std::string_view input);

/// Strips the value from a command-line option: "--key=abc" becomes "--key". If the name is followed by a
/// character other than `=`, an ellipsis marks the omission: "--key abc" becomes "--key...".
std::string without_option_value(std::string_view argument);

}  // namespace troupe
