// Shard placement. Keys are hashed to a fixed number of shards, and ownership is tracked and moved per shard,
// so no per-key state is needed.
//
// Each shard goes to the replica with the highest score under weighted rendezvous hashing (Thaler and
// Ravishankar 1998; weights after Schindelhauer and Schomaker 2005). Adding or removing a replica therefore
// moves little more than that replica's share. If a replica is full, the shard goes to the next best one
// (bounded loads: Mirrokni, Thorup and Zadimoghaddam 2018).
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <troupe/ids.hpp>

namespace troupe::sharding {

/// The number of shards into which virtual actors are divided by key. It must never change, because each
/// actor's stored row contains its shard number.
inline constexpr std::uint32_t shard_count = 1024;
using shard = std::uint32_t;

/// Returns the shard of an actor, given the hash of its key.
constexpr shard shard_of(std::uint64_t key_hash) { return static_cast<shard>(key_hash % shard_count); }

struct weighted_node {
  node_id node;
  std::uint32_t weight = 100;  // at least 1

  friend bool operator==(const weighted_node&, const weighted_node&) = default;
};
double rendezvous_score(const weighted_node& candidate, shard shard_id);

/// Returns the target owner of each shard. All owners are unset if `candidates` is empty. No node gets more
/// than 1.1 times its weighted share, rounded up. Computes one logarithm per shard and candidate.
std::vector<node_id> place_shards(std::span<const weighted_node> candidates,
                                  std::uint32_t shards = shard_count);

}  // namespace troupe::sharding
