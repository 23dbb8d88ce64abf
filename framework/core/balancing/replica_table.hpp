// The replicas of one service and their health flags, by index (comparable to Envoy's `HostSet`).
//
// Indices are stable and are reused after a removal. A generation number distinguishes successive replicas at
// the same index. All routers order the replicas by the hashes of their node ids, which subsetting relies on.
//
// Affinity keys map to replicas by rendezvous hashing (Thaler and Ravishankar, 1998): a key ranks the
// replicas by a hash of the key and the node id. Every replica is equally likely to rank highest, whatever
// the node ids are, and adding or removing a replica moves only that replica's keys.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include <troupe/ids.hpp>

#include "balancing/replica.hpp"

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

  /// Returns the `n`th replica in hash order. REQUIRES: `n` is less than the number of replicas.
  replica_index nth_by_hash(std::uint32_t n) const { return by_hash_[n]; }
  /// Returns the replica that ranks highest for the affinity key `key`, even if it is unreachable. Returns
  /// `nullopt` if there are no replicas. O(replicas).
  std::optional<replica_index> owner_of(std::uint64_t key) const {
    return highest_ranked(key, by_hash_, [](replica_index) { return true; });
  }
  /// Like `owner_of`, but considers only the members of `replicas` that satisfy `is_acceptable`. If most of
  /// them do, the predicate is called O(log replicas) times.
  template <class Predicate>
  std::optional<replica_index> highest_ranked(std::uint64_t key, std::span<const replica_index> replicas,
                                              Predicate is_acceptable) const {
    std::optional<replica_index> best;
    std::uint64_t best_rank = 0;
    for (const replica_index replica : replicas) {
      const std::uint64_t rank = mix(key ^ hash(replica));
      if (rank < best_rank || !is_acceptable(replica)) continue;
      best = replica;
      best_rank = rank;
    }
    return best;
  }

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
  std::vector<replica_index> by_hash_;  // the indices in use
};

}  // namespace troupe::balancing
