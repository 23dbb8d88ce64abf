// Weighted round robin with the static weight that each node advertises for the service
// (`replica_info::weight`). O(replicas).
#pragma once

#include <string_view>

#include "balancing/built_in_policies.hpp"
#include "balancing/policies/smooth_wrr.hpp"

namespace troupe::balancing {

class weighted final : public policy {
 public:
  std::string_view name() const override { return "weighted"; }
  bool uses_load_reports() const override { return false; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;
  std::unique_ptr<policy> clone_for_explain() const override { return std::make_unique<weighted>(*this); }

 private:
  smooth_wrr scheduler_;
};

}  // namespace troupe::balancing
