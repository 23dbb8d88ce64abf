// The Prequal policy (the "hot-cold lexicographic rule" in Wydrowski et al., NSDI'24, section 4).
//
// It samples 16 replicas, the size of Prequal's probe pool, and discards those whose load is above the
// sample's 84th percentile (2^-0.25, the paper's value). Of the remaining "cold" replicas, it picks the one
// with the lowest expected latency. O(1).
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include <troupe/balancing/policy.hpp>

#include "balancing/policies/by_latency.hpp"

namespace troupe::balancing {

class prequal final : public policy {
 public:
  std::string_view name() const override { return "prequal"; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;

 private:
  static constexpr std::uint32_t max_pool_size = 16;
  by_latency cold_policy_;
  std::array<replica_index, max_pool_size> pool_;
};

}  // namespace troupe::balancing
