// Exponential decay, by which the load balancer's statistics forget old measurements.
#pragma once

#include <cmath>

namespace troupe::balancing {

/// Returns e^(-elapsed / time_constant). All calls in a batch share one reading of the clock, so `elapsed` is
/// usually 0 under load.
inline double decay_after(double elapsed, double time_constant) {
  return elapsed == 0 ? 1 : std::exp(-elapsed / time_constant);
}

}  // namespace troupe::balancing
