// A helper for policies that compute one cost for every candidate and pick the minimum.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <vector>

#include <troupe/balancing/policy.hpp>
#include <troupe/random.hpp>

#include "balancing/options.hpp"

namespace troupe::balancing {

/// Returns the candidate with the lowest `cost_of(replica)`, which must be positive. Costs within a factor of
/// 1 + `options::score_tolerance` of the minimum are ties, and are broken at random. Two rules override the
/// cost. A new or previously ejected replica wins if it is due for a call that tests its health. A replica
/// ranks last if its node is suspected of having failed or its first response is still pending.
///
/// `costs` is scratch space that the caller keeps, so that a pick does not allocate. O(candidates).
template <class CostFunction>
replica_index pick_min(const candidates& replicas, std::vector<double>& costs, random_source& random,
                       CostFunction cost_of) {
  constexpr double deprioritized_factor = 1e6;
  costs.resize(replicas.size());
  double min_cost = std::numeric_limits<double>::infinity();
  for (std::size_t k = 0; k < replicas.size(); ++k) {
    const replica_index i = replicas[k];
    if (replicas.needs_trial(i)) return i;
    costs[k] = cost_of(i) * (replicas.is_deprioritized(i) ? deprioritized_factor : 1);
    min_cost = std::min(min_cost, costs[k]);
  }
  const double limit = min_cost * (1 + replicas.settings().score_tolerance);
  std::uint32_t tie_count = 0;
  for (const double cost : costs) tie_count += cost <= limit;
  std::uint32_t ties_to_skip = random.below(tie_count);
  std::size_t k = 0;
  while (costs[k] > limit || ties_to_skip-- > 0) ++k;
  return replicas[k];
}

}  // namespace troupe::balancing
