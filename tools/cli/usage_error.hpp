// What is said of a command line that makes no sense.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace troupe::command {

/// What is wrong with the line that `app` has read, what may have been meant, and where to look.
std::string usage_error_message(const CLI::ParseError& problem, const CLI::App& app);

}  // namespace troupe::command
