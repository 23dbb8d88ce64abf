// The cost term's failures alone: the highest smoothed share of successes p_i of the method group; of those
// within options::score_tolerance of it, the one with the least load. O(replicas).
#pragma once

#include <string_view>
#include <vector>

#include <troupe/balancing/policy.hpp>

#include "balancing/policies/by_load.hpp"

namespace troupe::balancing {

class by_success_rate final : public policy {
 public:
  std::string_view name() const override { return "by_success_rate"; }
  pick_result pick(const candidates& among, const pick_args& what, random_source& random) override;

 private:
  by_load among_equals_;
  std::vector<double> failing_;  // of the candidates, in their order
  std::vector<replica_index> equals_;
};

}  // namespace troupe::balancing
