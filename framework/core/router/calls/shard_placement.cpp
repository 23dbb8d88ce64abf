#include "router/calls/shard_placement.hpp"

#include <cmath>

#include <troupe/ids.hpp>

namespace troupe::sharding {

double rendezvous_score(const weighted_node& candidate, shard shard_id) {
  const auto hash = mix(mix(candidate.node.value) + shard_id) >> 12;
  return candidate.weight / -std::log((static_cast<double>(hash) + .5) * 0x1.0p-52);
}

std::vector<node_id> place_shards(std::span<const weighted_node> candidates, std::uint32_t shards) {
  constexpr double max_load_factor = 1.1;
  std::vector<node_id> owners(shards);
  if (candidates.empty()) return owners;
  double total_weight = 0;
  for (const auto& candidate : candidates) total_weight += candidate.weight;
  std::vector<double> capacity;
  for (const auto& candidate : candidates)
    capacity.push_back(max_load_factor * shards * candidate.weight / total_weight);
  for (shard shard_id = 0; shard_id < shards; ++shard_id) {
    std::size_t winner = 0;
    double best_score = 0;
    for (std::size_t i = 0; i < candidates.size(); ++i)
      if (const auto score = capacity[i] > 0 ? rendezvous_score(candidates[i], shard_id) : 0;
          score > best_score)
        winner = i, best_score = score;
    owners[shard_id] = candidates[winner].node;
    --capacity[winner];
  }
  return owners;
}

}  // namespace troupe::sharding
