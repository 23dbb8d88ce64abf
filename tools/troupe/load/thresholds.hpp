// Pass/fail thresholds for load tests. "p99=2ms", "errors=0" and "errors=0.1%" are upper bounds, and
// "rate=5000" is a lower bound on successful calls per second.
#pragma once

#include <functional>
#include <string>

#include "load/stats.hpp"

namespace troupe::traffic {

/// Checks the statistics of a test that ran for `elapsed`. Returns an empty string if the threshold is met,
/// and otherwise a message such as "p99 is 3 ms, expected p99=2ms".
using threshold = std::function<std::string(const load::call_stats& stats, duration elapsed)>;

/// Parses a threshold such as "p99=2ms". If `text` is malformed, fails with `invalid_argument` and lists the
/// valid forms.
result<threshold> parse_threshold(const std::string& text);

}  // namespace troupe::traffic
