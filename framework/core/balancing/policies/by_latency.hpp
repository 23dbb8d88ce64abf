// Lowest-latency policy: picks the replica with the lowest expected latency, which includes queueing but
// ignores failures. `options::cost_floor` is added to each latency, so differences much smaller than that
// floor count as ties. O(replicas).
#pragma once

#include <string_view>
#include <vector>

#include "balancing/built_in_policies.hpp"

namespace troupe::balancing {

class by_latency final : public policy {
 public:
  std::string_view name() const override { return "by_latency"; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;

 private:
  std::vector<double> costs_;  // scratch space for `pick_min`
};

}  // namespace troupe::balancing
