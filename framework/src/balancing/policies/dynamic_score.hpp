// The lowest score, uniformly among those within options::score_tolerance of it. With a key: its owner, while
// that is dearer by no more than the weight of the term `affinity`. O(replicas / 64).
#pragma once

#include <string_view>

#include <troupe/balancing/policy.hpp>

namespace troupe::balancing {

class dynamic_score final : public policy {
 public:
  std::string_view name() const override { return "dynamic_score"; }
  pick_result pick(const candidates& among, const pick_args& what, random_source& random) override;
};

}  // namespace troupe::balancing
