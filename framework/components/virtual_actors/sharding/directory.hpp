// The shard directory lists the replicas of a virtual actor service and the owner of each shard. It is a
// single row in the store and is updated by compare-and-set. Gossip views can disagree, so the directory is
// the source of truth for ownership.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "router/calls/shard_placement.hpp"

namespace troupe::sharding {

/// A fencing token that identifies one owner's tenure of a shard. A new term is the store's time in
/// microseconds since the Unix epoch, or the previous term plus one if that is greater. Terms therefore keep
/// increasing even if the directory is lost. 0 means no term.
using term = std::uint64_t;

/// The `$Troupe.version` and `$Troupe.minVersion` of a program.
struct state_versions {
  std::uint32_t current = 0, min = 0;
};

struct replica {
  identity id;
  std::uint64_t generation = 0;  // distinguishes instances if the service restarts within one process
  std::string name;
  std::uint32_t weight = 0;  // relative share of the shards; 0 while the replica is leaving
  /// How long the replica may keep serving its shards after it last confirmed its ownership in the store.
  duration lease{0};
  std::uint32_t heartbeat_slot = 0;  // identifies the row to which the replica writes its heartbeats
  std::uint32_t state_version = 0;   // see `state_versions`
  /// The other replicas that cannot connect to this one, although gossip reports it as alive.
  std::vector<node_id> unreachable_from{};

  friend bool operator==(const replica&, const replica&) = default;
};

struct shard_assignment {
  node_id owner;  // one of the replicas; unset if the shard has no owner
  node_id previous_owner;
  sharding::term term = 0;
  /// How long the previous owner may still be serving the shard after this entry is written. It is 0 if that
  /// owner released the shard voluntarily.
  duration lease_remaining{0};
  /// The key of a method that was called on this shard and that only some replicas have, or 0.
  std::uint64_t required_method = 0;
  /// A commit of an owner with a lower term may still be on its way to the store.
  sharding::term settled_term = 0;
  /// When the last two owners that died were evicted, in Unix microseconds, or 0.
  std::uint64_t last_death = 0, previous_death = 0;

  /// Records that the owner may leave commits behind.
  void unsettle(std::uint64_t wall_micros) { settled_term = std::max(term + 1, wall_micros); }

  friend bool operator==(const shard_assignment&, const shard_assignment&) = default;
};

struct directory {
  std::vector<replica> replicas;  // at most one per node
  std::vector<shard_assignment> shards;
  std::string cluster;  // the cluster to which the replicas belong
  /// Increases each time that a replica finds that the store has lost data, which notifies the other
  /// replicas.
  std::uint64_t last_rollback = 0;
  /// The highest `state_versions::min` that a listed replica has ever had. No replica has a lower version.
  std::uint32_t min_version = 0;

  /// Returns the replica on `node`, or null if the directory does not list the node.
  const replica* find(node_id node) const;
  /// Returns true if more than half of the other replicas cannot connect to the replica on `node`. Returns
  /// false for all replicas if that holds for most of them, because moving shards would then not help.
  /// Replicas that are leaving are not counted.
  bool is_unreachable(node_id node) const;
  /// Returns the replicas that can be assigned shards: those that are neither leaving nor unreachable.
  std::vector<weighted_node> eligible_nodes() const;
  /// Returns the lowest heartbeat slot that no replica uses. New replicas thus reuse the rows of departed
  /// ones.
  std::uint32_t free_heartbeat_slot() const;

  /// Removes the replica on `node` and leaves its shards without an owner. The replica may not know this and
  /// keep serving, so each shard records the replica's lease duration, for which the next owner must wait.
  void evict(node_id node, bool has_died, std::uint64_t wall_micros);
  /// Marks a shard as unowned, on behalf of an owner that has stopped serving it. The next owner therefore
  /// need not wait for a lease to expire.
  void release(shard shard_id);
  /// Assigns each unowned shard to the node that `target_owners` lists for it, under a new `term`.
  void assign(const std::vector<node_id>& target_owners, std::uint64_t wall_micros);

  friend bool operator==(const directory&, const directory&) = default;
};

}  // namespace troupe::sharding
