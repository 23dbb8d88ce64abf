// The replicas of one service and their health flags, by index (comparable to Envoy's `HostSet`).
//
// Indices are stable and are reused after a removal. A generation number distinguishes successive replicas at
// the same index. All routers order the replicas by the hashes of their node ids, which consistent hashing
// and subsetting rely on.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/balancing/replica.hpp>
#include <troupe/base/ids.hpp>

#include "balancing/hash_ring.hpp"

namespace troupe::balancing {

class replica_table {
 public:
  /// Adds a replica, which is initially flagged `unreachable`. O(replicas).
  replica_index add(replica_info attributes);
  void update_info(replica_index replica, replica_info attributes);
  /// Removes a replica and frees its index for reuse. O(replicas).
  void remove(replica_index replica);

  /// Sets or clears a flag. Returns false if the flag already had that value.
  bool set_flag(replica_index replica, health_flag flag, bool value);
  bool has_flag(replica_index replica, health_flag flag) const {
    return (slots_[replica].flags & static_cast<std::uint8_t>(flag)) != 0;
  }

  /// Returns the number of indices, including unused ones.
  std::size_t size() const { return slots_.size(); }
  const replica_info& info(replica_index replica) const { return infos_[replica]; }
  balancing::distance distance_to(replica_index replica) const { return slots_[replica].distance; }
  /// Returns the XXH3 hash of the replica's node id, which is the same on every router.
  std::uint64_t hash(replica_index replica) const { return slots_[replica].hash; }
  std::uint32_t generation_of(replica_index replica) const { return slots_[replica].generation; }
  /// Returns a counter that increases whenever a replica is added or removed.
  std::uint64_t version() const { return version_; }

  /// Returns the `n`th replica in hash order. REQUIRES: `n` is less than the number of replicas.
  replica_index nth_by_hash(std::uint32_t n) const { return ring_.replica_at(n); }
  /// Returns the replica that the affinity key `key` hashes to, followed by its fallback replicas in order of
  /// preference. Unreachable replicas are included.
  hash_ring::owners owners_of(std::uint64_t key) const { return ring_.owners_of(key); }

 private:
  struct slot {
    std::uint64_t hash = 0;
    std::uint32_t generation = 0;
    std::uint8_t flags = 0;
    balancing::distance distance = balancing::distance::same_zone;
  };

  std::vector<slot> slots_;
  std::vector<replica_info> infos_;
  std::vector<replica_index> free_indices_;
  hash_ring ring_;
  std::uint64_t version_ = 0;
};

}  // namespace troupe::balancing
