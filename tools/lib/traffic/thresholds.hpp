// What a load has to come to: "p99=2ms", "errors=0" and "errors=0.1%" at most, "rate=5000" at least.
#pragma once

#include <functional>
#include <string>

#include "stats.hpp"

namespace troupe::traffic {

/// How calls that took `lasted` together fall short: "p99 is 3 ms, expected p99=2ms". Empty: they do not.
using threshold = std::function<std::string(const call_stats& of, duration lasted)>;

/// Errors: invalid_argument, saying what there is.
result<threshold> parse_threshold(const std::string& text);

}  // namespace troupe::traffic
