// Error messages for invalid command lines.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace troupe::command {

/// Returns a message for the error that `app` raised while parsing. The message states the problem, suggests
/// a correction if there is a similar name, and points to the relevant --help.
std::string usage_error_message(const CLI::ParseError& parse_error, const CLI::App& app);

}  // namespace troupe::command
