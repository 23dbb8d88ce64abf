// The key's owner by multi-probe consistent hashing (hash_ring.hpp), so that a replica that leaves moves only
// its own keys, with the bounded loads of Mirrokni, Thorup and Zadimoghaddam (2018). Without a key, or with
// all owners too full: dynamic_score. O(1).
#pragma once

#include <string_view>

#include <troupe/balancing/policy.hpp>

#include "balancing/policies/dynamic_score.hpp"

namespace troupe::balancing {

class consistent_hash final : public policy {
 public:
  std::string_view name() const override { return "consistent_hash"; }
  pick_result pick(const candidates& among, const pick_args& what, random_source& random) override;

 private:
  dynamic_score without_key_;
};

}  // namespace troupe::balancing
