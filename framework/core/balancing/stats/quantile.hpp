// Computes a quartile by selection, without a full sort.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

namespace troupe::balancing {

/// Returns quartile number `quarters` of `values` (2 is the median), rounding the position down. Returns
/// `fallback` if `values` is empty. Reorders `values`. O(n).
inline double quartile(std::vector<double>& values, std::size_t quarters, double fallback) {
  if (values.empty()) return fallback;
  const auto position = values.begin() + static_cast<std::ptrdiff_t>((values.size() - 1) * quarters / 4);
  std::nth_element(values.begin(), position, values.end());
  return *position;
}

}  // namespace troupe::balancing
