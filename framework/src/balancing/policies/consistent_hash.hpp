// Consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam, 2018): picks the replica that
// the call's affinity key maps to on a multi-probe hash ring (hash_ring.hpp). Removing a replica moves only
// that replica's keys. Falls back to `dynamic_score` if the call has no key, or if the key's replica and all
// its fallbacks exceed the load bound. O(1).
#pragma once

#include <string_view>

#include <troupe/balancing/policy.hpp>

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
