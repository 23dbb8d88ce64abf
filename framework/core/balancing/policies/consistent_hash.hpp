// Consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam, 2018): picks the replica that
// ranks highest for the call's affinity key (see replica_table.hpp), among those within the load bound.
// Falls back to `dynamic_score` if the call has no key, or if all replicas exceed the bound. O(replicas).
#pragma once

#include <string_view>

#include "balancing/built_in_policies.hpp"
#include "balancing/policies/dynamic_score.hpp"

namespace troupe::balancing {

class consistent_hash final : public policy {
 public:
  std::string_view name() const override { return "consistent_hash"; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;

 private:
  dynamic_score fallback_;
};

}  // namespace troupe::balancing
