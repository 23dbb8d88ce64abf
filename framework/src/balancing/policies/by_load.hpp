// The load term of the score alone: the least (R_i + 1) / K_i, requests there per request it can serve at
// once. O(replicas).
//
// Envoy's and nginx's "least request" over all, with the load of the other callers counted.
#pragma once

#include <string_view>
#include <vector>

#include <troupe/balancing/policy.hpp>

namespace troupe::balancing {

class by_load final : public policy {
 public:
  std::string_view name() const override { return "by_load"; }
  pick_result pick(const candidates& among, const pick_args& what, random_source& random) override;

 private:
  std::vector<double> burdens_;  // of the candidates, in their order
};

}  // namespace troupe::balancing
