// Highest-success-rate policy: picks the replica with the highest smoothed success rate for the called
// method. Among replicas within `options::score_tolerance` of the best rate, it picks the least utilized one.
// O(replicas).
#pragma once

#include <string_view>
#include <vector>

#include "balancing/built_in_policies.hpp"
#include "balancing/policies/by_load.hpp"

namespace troupe::balancing {

class by_success_rate final : public policy {
 public:
  std::string_view name() const override { return "by_success_rate"; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;

 private:
  by_load tie_breaker_;
  std::vector<double> failure_rates_;  // one per candidate
  std::vector<replica_index> tied_;
};

}  // namespace troupe::balancing
