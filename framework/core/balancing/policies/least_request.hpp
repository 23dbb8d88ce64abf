// Least request, as in gRPC and Envoy: samples two replicas and picks the one with fewer calls in flight from
// this node. It does not depend on load reports, which makes it a fair baseline for comparisons and a
// fallback if reports are misleading. O(1).
//
// Source: Mitzenmacher, "The Power of Two Choices in Randomized Load Balancing" (2001).
#pragma once

#include <string_view>

#include "balancing/built_in_policies.hpp"

namespace troupe::balancing {

class least_request final : public policy {
 public:
  std::string_view name() const override { return "least_request"; }
  bool uses_load_reports() const override { return false; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;
};

}  // namespace troupe::balancing
