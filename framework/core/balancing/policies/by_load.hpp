// Lowest-utilization policy: picks the replica with the lowest (queued and running requests + 1) / capacity.
// O(replicas).
//
// This is like Envoy's and nginx's "least request" over all replicas, but it also counts the load from other
// callers.
#pragma once

#include <string_view>
#include <vector>

#include "balancing/built_in_policies.hpp"

namespace troupe::balancing {

class by_load final : public policy {
 public:
  std::string_view name() const override { return "by_load"; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;

 private:
  std::vector<double> costs_;  // scratch space for `pick_min`
};

}  // namespace troupe::balancing
