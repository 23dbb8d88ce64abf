// Weighted round robin with measured weights. A replica's weight is its capacity times its success rate,
// divided by its service time relative to the median. O(replicas).
//
// Unlike the weights of gRPC's weighted round robin (request rate / utilization, gRFC A58), these weights do
// not depend on how much traffic a replica has received, so they cannot create a feedback loop.
#pragma once

#include <string_view>

#include "balancing/built_in_policies.hpp"
#include "balancing/policies/smooth_wrr.hpp"

namespace troupe::balancing {

class weighted_by_metrics final : public policy {
 public:
  std::string_view name() const override { return "weighted_by_metrics"; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;
  std::unique_ptr<policy> clone_for_explain() const override {
    return std::make_unique<weighted_by_metrics>(*this);
  }

 private:
  smooth_wrr scheduler_;
};

}  // namespace troupe::balancing
