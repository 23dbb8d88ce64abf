// Lowest-score policy: picks uniformly among the replicas whose score (see score.hpp) is within
// `options::score_tolerance` of the lowest. A call with an affinity key goes to the replica that consistent
// hashing assigns to that key, unless that replica's score exceeds the lowest by more than
// `weights::affinity` plus the tolerance. A pick takes O(replicas / 64) time, or O(replicas) if the call has
// an affinity key.
#pragma once

#include <string_view>

#include "balancing/built_in_policies.hpp"

namespace troupe::balancing {

class dynamic_score final : public policy {
 public:
  std::string_view name() const override { return "dynamic_score"; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;
};

}  // namespace troupe::balancing
