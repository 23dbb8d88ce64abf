// Of two drawn at random, the one with the lesser (R_i + 1) / K_i, requests there per request it can serve at
// once. O(1).
#pragma once

#include <string_view>

#include <troupe/balancing/policy.hpp>

namespace troupe::balancing {

class least_loaded final : public policy {
 public:
  std::string_view name() const override { return "least_loaded"; }
  pick_result pick(const candidates& among, const pick_args& what, random_source& random) override;
};

}  // namespace troupe::balancing
