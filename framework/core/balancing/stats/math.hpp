// The numerical helpers of the load balancer's statistics: exponential decay and quartiles.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/rpc/freshness.hpp"

namespace troupe::balancing {

/// Returns e^(-elapsed / time_constant), or 1 for a measurement that is newer than the reference time.
inline double decay_after(double elapsed, double time_constant) {
  return elapsed <= 0 ? 1 : rpc::exp_decay(elapsed / time_constant);
}

/// Returns quartile number `quarters` of `values` (2 is the median), rounding the position down. Returns
/// `fallback` if `values` is empty. Reorders `values`. O(n).
inline double quartile(std::vector<double>& values, std::size_t quarters, double fallback) {
  if (values.empty()) return fallback;
  const auto position = values.begin() + static_cast<std::ptrdiff_t>((values.size() - 1) * quarters / 4);
  std::nth_element(values.begin(), position, values.end());
  return *position;
}

}  // namespace troupe::balancing
