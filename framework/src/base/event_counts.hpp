// Named event counters, as shown by `troupe stats` and exported as metrics. Each component of a node appends
// its counters to one list.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// Pairs of a counter's name and its value.
using event_counts = std::vector<std::pair<std::string, std::uint64_t>>;

}  // namespace troupe
