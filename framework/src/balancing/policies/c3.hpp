// C3 replica ranking (Suresh et al., NSDI'15, section 3.1): picks the replica with the lowest network time +
// service time * q^3, where q is the number of requests at the replica including the new one. O(replicas).
//
// C3's rate control, which throttles callers, is not implemented.
#pragma once

#include <string_view>
#include <vector>

#include <troupe/balancing/policy.hpp>

namespace troupe::balancing {

class c3 final : public policy {
 public:
  std::string_view name() const override { return "c3"; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;

 private:
  std::vector<double> costs_;  // scratch space for `pick_min`
};

}  // namespace troupe::balancing
