// A custom load-balancing policy that prefers replicas in the caller's rack (locality-aware routing).
#pragma once

#include <string>
#include <utility>
#include <vector>

#include <troupe/troupe.hpp>

/// A node's rack is the prefix of its name: "a-2" is in rack "a". The policy picks the local replica with the
/// best built-in score, and falls back to all replicas if the rack has none. The router has already filtered
/// out replicas that are ejected, unresponsive or were tried for this call.
class own_rack final : public troupe::balancing::policy {
 public:
  explicit own_rack(const std::string& rack) : prefix_(rack + "-") {}

  std::string_view name() const override { return "own_rack"; }

  troupe::balancing::pick_result pick(const troupe::balancing::candidates& candidates,
                                      const troupe::balancing::pick_args&,
                                      troupe::random_source& random) override {
    local_replicas_.clear();
    for (const auto replica : candidates)
      if (candidates.info(replica).name.starts_with(prefix_)) local_replicas_.push_back(replica);
    return (local_replicas_.empty() ? candidates : candidates.subset(local_replicas_)).pick_lowest(random);
  }

 private:
  std::string prefix_;
  std::vector<troupe::balancing::replica_index> local_replicas_;  // reused to avoid allocations
};
