// The demo's text output, which fits a terminal of 100 columns.
#pragma once

#include <cstdio>
#include <string_view>

namespace troupe::demo {

/// Prints `text` and a newline. Breaks long lines, at a space if possible. Thread-safe.
void print_wrapped(std::string_view text, std::FILE* stream = stderr);

}  // namespace troupe::demo
