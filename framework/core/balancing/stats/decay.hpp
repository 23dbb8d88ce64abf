// Exponential decay, by which the load balancer's statistics forget old measurements.
#pragma once

#include "base/rpc/freshness.hpp"

namespace troupe::balancing {

/// Returns e^(-elapsed / time_constant), or 1 for a measurement that is newer than the reference time.
inline double decay_after(double elapsed, double time_constant) {
  return elapsed <= 0 ? 1 : rpc::exp_decay(elapsed / time_constant);
}

}  // namespace troupe::balancing
