// In proportion to K_i * p_i / rho_i: how many it serves at once, how many of them succeed, and how fast it
// is compared with its peers. O(replicas).
//
// gRPC's weighted_round_robin weighs by rate / utilisation (proposal A58), which feeds on itself; nothing
// here depends on how much a replica was given.
#pragma once

#include <string_view>

#include <troupe/balancing/policy.hpp>

#include "balancing/policies/smooth_wrr.hpp"

namespace troupe::balancing {

class weighted_by_metrics final : public policy {
 public:
  std::string_view name() const override { return "weighted_by_metrics"; }
  pick_result pick(const candidates& among, const pick_args& what, random_source& random) override;
  std::unique_ptr<policy> clone_for_explain() const override {
    return std::make_unique<weighted_by_metrics>(*this);
  }

 private:
  smooth_wrr turns_;
};

}  // namespace troupe::balancing
