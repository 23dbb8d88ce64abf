// Decides whether a replica has the same store as the running replicas. An id in the store cannot tell,
// because a copy of the database has it too. The proof is that a running replica's write arrives in this
// store. This class does no I/O. See framework/docs/guides/stored-data.md.
//
// Only ready replicas are witnesses, so those that have lost their store do not block their replacements. A
// replica without witnesses needs no proof. Groups with different stores can therefore form, and when they
// meet, only the largest keeps serving.
//
// A running replica can reconnect to a copy, so proofs expire. A replica whose store has just lost data is
// probably the one on the copy. It yields to a group of any size, before that group's proofs expire.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/result.hpp>

#include "virtual_actors/sharding/directory.hpp"
#include "virtual_actors/sharding/membership_snapshot.hpp"

namespace troupe::sharding {

/// Returns true if a replica is starting, and would get its proof sooner from an early heartbeat.
bool awaits_heartbeat(const membership_snapshot& membership);

/// Not thread-safe.
class store_proof {
 public:
  /// `lease` is `actor_options::lease`.
  store_proof(node_id self, duration lease);

  /// Returns the replicas whose heartbeat rows the owner must read before `check`. Empty while all proofs are
  /// recent.
  std::vector<replica> heartbeats_to_read(const directory& listed,
                                          const membership_snapshot& membership) const;
  void observe_heartbeat(const replica& writer, std::uint64_t version, time_point now);
  /// Records that the store has lost data. That requires new proof from all witnesses.
  void record_rollback();

  /// Call it after each read of the directory, once this node is in `membership`. Fails with `unavailable`
  /// while it waits for proof, and with `failed_precondition` if none has come in time. Only proof ends that
  /// failure, so a replica with a stale copy does not take over when the others stop.
  result<void> check(const directory& listed, const membership_snapshot& membership, time_point now);

 private:
  /// The ready replicas of other nodes that the directory lists, or should soon list.
  std::vector<identity> witnesses(const directory& listed, const membership_snapshot& membership) const;
  /// Returns a witness that is not among `writers_`, if this store's replicas must yield to those.
  std::optional<identity> find_winning_group(const std::vector<identity>& witnesses, identity self) const;
  /// Returns true if an older replica is not ready yet, but may soon be.
  bool has_older_starting_replica(const membership_snapshot& membership, identity self) const;
  /// Adds `elapsed` to the age of each proof that a heartbeat can renew, and drops those that reach `limit`.
  void expire_proofs(const std::vector<identity>& witnesses, duration elapsed, duration limit);
  void forget_writers() { writers_.clear(), heartbeats_.clear(); }

  struct heartbeat {
    std::uint64_t version = 0;
    std::optional<time_point> advanced_at{};
  };

  node_id self_;
  duration lease_;
  bool is_proven_ = false;
  std::string mismatch_;  // why the store counts as another one; empty if it does not
  time_point first_check_ = never, last_check_ = never;
  duration doubted_for_{0};               // without the pauses of this process or its store
  std::set<identity> listed_;             // at the last check
  duration yields_for_{0};                // after a rollback; runs down only while nothing is in doubt
  std::map<identity, duration> writers_;  // the members whose writes have arrived, and the age of that proof
  std::map<std::pair<identity, std::uint32_t>, heartbeat> heartbeats_;  // by the writer and its slot
};

}  // namespace troupe::sharding
