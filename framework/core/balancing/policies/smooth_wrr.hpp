// Smooth weighted round robin, as in nginx: a helper for policies that distribute picks in proportion to
// weights.
#pragma once

#include <vector>

#include <troupe/balancing/policy.hpp>

#include "balancing/replica_table.hpp"

namespace troupe::balancing {

/// Interleaves picks evenly instead of in bursts. On each pick, every candidate earns its weight as credit.
/// The candidate with the most credit is picked, and the sum of all weights is subtracted from its credit.
class smooth_wrr {
 public:
  /// Returns the next replica. `weight_for(replica)` must be positive. O(candidates).
  template <class WeightFunction>
  replica_index pick(const candidates& replicas, WeightFunction weight_for) {
    if (credit_.size() < replicas.all_replicas().size()) credit_.resize(replicas.all_replicas().size());
    double total = 0;
    replica_index best = replicas[0];
    for (const replica_index i : replicas) {
      const double earned = weight_for(i);
      credit_[i] += earned;
      total += earned;
      if (credit_[i] > credit_[best]) best = i;
    }
    credit_[best] -= total;
    return best;
  }

 private:
  std::vector<double> credit_;  // indexed by replica
};

}  // namespace troupe::balancing
