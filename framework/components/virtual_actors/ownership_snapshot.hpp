// An immutable copy of what the `shard_coordinator` knows, from which each service instance decides whether
// it may run a call. An outdated snapshot is safe, because its lease is equally outdated.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "virtual_actors/sharding/shard_lease_manager.hpp"

namespace troupe::virtual_actors {

/// Records when ownership last changed, so that an instance that skips snapshots misses no loss of a shard.
struct ownership_revisions {
  /// Increases with each change of the directory or of a handoff, also across restarts of the coordinator.
  std::uint64_t current = 0;
  /// The latest revision at which all actors had to be dropped, and the reason.
  std::uint64_t last_reset = 0;
  const char* reset_reason = "";
  /// Per shard: the revision at which this replica last lost it, or at which the coordinator started. It
  /// identifies one uninterrupted period of ownership. A term cannot, because a restore can bring it back.
  std::vector<std::uint64_t> tenures;
};

struct ownership_snapshot {
  sharding::shard_lease_manager leases;
  ownership_revisions revisions;
  std::string store_problem;       // explains to callers why the store is unusable; empty if it is usable
  time_point writable_until{};     // see `store_health::writable_until`
  time_point last_read_started{};  // of the latest successful read of the directory
  bool is_writing = false;         // a write of the directory is in flight
};

}  // namespace troupe::virtual_actors
