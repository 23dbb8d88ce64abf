// Power of two choices by utilization: samples two replicas and picks the one with the lower (queued and
// running requests + 1) / capacity. O(1).
#pragma once

#include <string_view>

#include <troupe/balancing/policy.hpp>

namespace troupe::balancing {

class least_loaded final : public policy {
 public:
  std::string_view name() const override { return "least_loaded"; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;
};

}  // namespace troupe::balancing
