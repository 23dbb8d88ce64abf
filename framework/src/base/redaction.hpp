// Keeps keys and passwords out of messages that repeat what a user typed. Thread-safe.
#pragma once

#include <string>
#include <string_view>

namespace troupe {

/// Replaces a value that must not be shown.
inline constexpr std::string_view redacted = "(not shown: it may contain a secret)";

/// Whether `input` contains `=`, `@` or a line break. Every cluster key, PEM block, connection string and URL
/// with credentials does. Ordinary names, numbers, addresses and paths do not.
bool may_contain_secret(std::string_view input);

/// Returns `input`, or `redacted` if it may contain a secret.
std::string redact(std::string_view input);

/// Returns a command-line option without its value: "--key=abc" gives "--key". If any other character than
/// `=` ends the name, it is marked: "--key abc" gives "--key...".
std::string without_option_value(std::string_view argument);

}  // namespace troupe
