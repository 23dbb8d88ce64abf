// The median, as used in the reports of the simulators and benchmarks.
#pragma once

#include <algorithm>
#include <vector>

namespace troupe {

/// Returns the middle value, or the mean of the two middle values. Returns 0 if `values` is empty.
inline double median(std::vector<double> values) {
  if (values.empty()) return 0;
  std::sort(values.begin(), values.end());
  const auto half = values.size() / 2;
  return values.size() % 2 == 1 ? values[half] : (values[half - 1] + values[half]) / 2;
}

}  // namespace troupe
