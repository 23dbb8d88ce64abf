// Where keys belong. They are owned, and moved, by the shard, so that nothing is kept for each key.
//
// A shard belongs to the replica that bids most for it: weighted rendezvous hashing (Thaler and Ravishankar
// 1998; weights after Schindelhauer and Schomaker 2005), by which a replica that comes or goes moves hardly
// more than its own share. One that is full passes to the next (bounded loads: Mirrokni, Thorup and
// Zadimoghaddam 2018).
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <troupe/base/ids.hpp>

namespace troupe::sharding {

/// Stores have rows by it: it cannot change.
inline constexpr std::uint32_t shard_count = 1024;
using shard = std::uint32_t;

/// `key`: the hash of an affinity key.
constexpr shard shard_of(std::uint64_t key) { return static_cast<shard>(key % shard_count); }

struct bidder {
  node_id node;
  std::uint32_t weight = 100;  // at least 1

  friend bool operator==(const bidder&, const bidder&) = default;
};
double bid(const bidder& by, shard which);

/// Whose each shard should be; nobody's where there are no bidders. None gets more than 1.1 times its share,
/// rounded up. Costs a logarithm for each shard and bidder.
std::vector<node_id> place(std::span<const bidder> among, std::uint32_t shards = shard_count);

}  // namespace troupe::sharding
