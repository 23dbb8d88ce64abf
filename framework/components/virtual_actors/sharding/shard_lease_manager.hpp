// The shard lease manager is one replica's state machine for the ownership of shards (groups of virtual
// actors). It decides which shards the replica may serve, which it should hand off, and what it should write
// to the shard directory, the shared record of each shard's owner. It does no I/O.
//
// A replica adds itself to the directory. A shard changes owner in one of two ways: the owner releases it
// after deactivating its actors, or another replica evicts the owner. Membership, heartbeats and probes only
// trigger these changes. The compare-and-set in the store decides whether they take effect.
//
// A replica is evicted if it has exited, if it cannot write to the store, or if gossip has lost it. In the
// last case it may be running behind a network partition, so three rules apply (replica_watch.hpp):
// - A listed replica that reaches at least half of the members evicts a dead replica immediately.
// - Any other replica waits until the lost replica's heartbeats have stopped.
// - An evicted replica stays out while a lost replica is running. If it reaches more than half of the
//   members, it may return once per partition.
//
// A replica that most others cannot connect to stays listed, but releases its shards (connection_prober.hpp).
//
// During a handoff, a shard passes through these phases (a turn is one call or timer that an actor runs):
//
//   open --due to move--> closing --no turn running--> emptying --no actor left--> released
//     ^----turn too slow-----'
//
// Only the service instance that runs the shard's actors tracks the phase `emptying`. It reports the result
// through `release`.
//
// Leases (Gray and Cheriton 1989) are renewed by reading. If a read of the directory starts at time t and
// shows that the replica owns a shard, the replica may respond until t + lease. After an eviction, the next
// owner waits for 1.1 * lease from the moment it learns of the change. Clocks of different nodes are never
// compared.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <troupe/options/service_config.hpp>

#include "virtual_actors/sharding/connection_prober.hpp"
#include "virtual_actors/sharding/directory.hpp"
#include "virtual_actors/sharding/membership_snapshot.hpp"
#include "virtual_actors/sharding/replica_watch.hpp"
#include "virtual_actors/sharding/store_health.hpp"

namespace troupe::sharding {

enum class shard_status : std::uint8_t {
  serving,
  waiting,          // this replica owns the shard, but is handing it off or is waiting for a lease
  owned_elsewhere,  // another replica owns the shard, as of the last read of the shard directory
  uncertain,        // ownership cannot be confirmed; see `uncertainty_reason`
};

enum class phase : std::uint8_t { open, closing, emptying, released };

class shard_lease_manager {
 public:
  /// `generation` distinguishes this instance of the service from earlier ones in the same process.
  shard_lease_manager(node_id self, std::uint64_t generation, actor_options settings,
                      std::uint32_t shards = shard_count, state_versions versions = {});

  // --- Inputs --------------------------------------------------------------------------------------

  void update_membership(membership_snapshot snapshot, time_point now);
  /// Makes `stored` the current directory, and renews the lease from `request_started`, when the store
  /// request for `stored` was sent. Returns the shards that this replica has lost, even if it has regained
  /// them since. The caller must drop the actors of those shards immediately. REQUIRES: `stored` has the same
  /// number of shards as the current directory. If it is older, `record_rollback` has been called.
  std::vector<shard> update_directory(directory stored, time_point request_started, time_point now);
  /// Renews the lease after a read that started at `request_started` has confirmed the current directory.
  void renew_lease(time_point request_started) {
    lease_expiry_ = std::max(lease_expiry_, request_started + settings_.lease);
  }
  void update_store_status(const store_status& status) { store_ = status; }
  /// Records the version of the heartbeat row of one of the `watched_replicas`.
  void observe_heartbeat(identity replica_id, std::uint64_t version, time_point now) {
    watch_.observe_heartbeat(replica_id, version, now);
  }
  /// Records that a caller was redirected to `owner`, possibly because it could not connect to that replica.
  void observe_redirect(node_id owner);
  /// Records a call of `method`, a `method_set` key. If `lacks_method` is true for the shard's owner, the
  /// next proposal asks it to hand the shard to a replica that has the method.
  void require_method(shard shard_id, std::uint64_t method) { called_methods_[shard_id] = method; }
  bool lacks_method(node_id node, std::uint64_t method) const;
  /// Records the result of a probe that `start_probe` has asked for.
  void observe_probe(identity target, bool has_connected, time_point now) {
    prober_.record_result(target, has_connected, now);
  }
  /// Records that an actor of the shard was saved under the term `saved_term`. If the directory has a lower
  /// term, as it can after a restore, the next proposal raises it.
  void observe_term(shard shard_id, term saved_term);
  /// Records that the store has lost data. The replica pauses until all earlier leases have expired, and
  /// notifies the other replicas through the directory. The caller must drop all actors. Returns false if the
  /// replica already knew of this rollback.
  bool record_rollback(time_point now);
  /// Starts a graceful leave: the replica hands off all of its shards and accepts no new ones.
  void leave();

  // --- Decisions -----------------------------------------------------------------------------------

  /// Returns the replacement for `current_directory()`, or nullopt if nothing needs to change.
  std::optional<directory> propose_directory(time_point now, std::uint64_t wall_micros) const;
  /// Starts handing off ("closes") the shards that belong on another replica. The starts are spread evenly
  /// over `options::rebalance_window`, except that shards without actors close immediately. A shard whose
  /// running calls do not finish in time is reopened and tried again later. Returns true if any shard still
  /// has to move.
  bool pace_handoffs(time_point now, const std::function<bool(shard)>& has_actors);
  /// Records that the shard has no actors and will start none, so that the next proposal gives it up. The
  /// shard may have reopened while its actors were being deactivated. REQUIRES: the shard has been `closing`
  /// under its current term. `is_settled` is false if a commit with an unknown outcome may still arrive.
  void release(shard shard_id, bool is_settled = true);
  /// Returns a replica to which the caller must try to connect, or nullopt if no probe is due.
  std::optional<identity> start_probe(time_point now);

  // --- Queries -------------------------------------------------------------------------------------

  /// If `serves_while_closing` is true, the phase `closing` counts as `open`.
  shard_status status_of(shard shard_id, time_point now, bool serves_while_closing = false) const;
  bool has_lease(time_point now) const { return now < lease_expiry_; }
  phase phase_of(shard shard_id) const { return shard_states_[shard_id].phase; }
  /// Returns the fencing token under which this replica owns the shard, or 0 if it does not own the shard.
  term term_of(shard shard_id) const { return shard_states_[shard_id].term; }
  /// Explains `shard_status::uncertain`, as in "this node has not joined the cluster yet".
  std::string uncertainty_reason() const;
  /// Returns a problem with ownership that needs an operator's attention if it persists, or an empty string.
  std::string health_problem() const;
  bool is_enrolled() const { return is_enrolled_in(directory_); }
  /// Returns true if gossip has lost the replica on `node`, or if probes of that replica keep failing.
  bool has_lost_contact_with(node_id node) const;
  bool has_left() const { return is_leaving_ && !is_enrolled(); }
  /// Returns true if `stored` reports a rollback of the store that no earlier directory has reported.
  bool announces_rollback(const directory& stored) const {
    return last_rollback_ && stored.last_rollback > *last_rollback_;
  }
  /// Returns the slot to which this replica writes its heartbeats. Replicas that are not in the directory
  /// share one slot.
  std::uint32_t heartbeat_slot() const;
  /// Returns the replicas whose heartbeat rows the caller must read; see replica_watch.hpp.
  std::vector<replica> watched_replicas() const;
  /// Returns true if this replica stays out of the directory, because the directory lists a replica that this
  /// node cannot reach and that may be running, or one that needs fields which this program has given up.
  bool waits_for_other_replica() const;
  /// Returns a listed replica whose version is below this one's minimum, or null.
  const replica* find_outdated_replica() const;
  const membership_snapshot& membership() const { return membership_; }
  const directory& current_directory() const { return directory_; }
  /// Returns the name of `node`, its ID in hex if the name is unknown, or an empty string if `node` is unset.
  std::string name_of(node_id node) const;

 private:
  struct shard_state {
    sharding::term term = 0;
    sharding::phase phase = phase::open;
    std::uint8_t reopen_count = 0;
    bool is_settled = true;  // see `release`
    time_point usable_at{};  // when the previous owner's lease has certainly expired
    // In phase `open`, the earliest time to start handing the shard off. In phase `closing`, the time at
    // which the handoff gives up and the shard reopens.
    time_point next_transition{};
  };

  bool has_stopped(const watched_replica& watched) const;
  bool is_enrolled_in(const directory& candidate) const;
  bool may_enroll(time_point now) const;
  bool should_evict(const replica& other) const;
  bool should_move(shard shard_id) const;
  bool must_hand_off_all() const { return is_leaving_ || is_unreachable_; }
  void report_unreachable_replicas(directory& proposed) const;
  void apply_local_changes(directory& proposed, time_point now, std::uint64_t wall_micros) const;
  /// Returns false if `evicted` is still running, or was shutting down.
  bool has_died(const replica& evicted) const;
  void update_required_methods(directory& proposed) const;
  /// Returns the replica that should own each shard of `listed`.
  std::vector<node_id> find_target_owners(const directory& listed) const;
  void raise_outdated_terms(directory& proposed) const;

  node_id self_;
  std::uint64_t generation_;
  actor_options settings_;
  state_versions versions_;
  membership_snapshot membership_;
  replica_watch watch_;
  connection_prober prober_;
  directory directory_;
  std::vector<node_id> target_owners_;             // per shard: the replica that should own it
  std::vector<node_id> placement_;                 // the same, without regard to required methods
  std::map<shard, std::uint64_t> called_methods_;  // until the directory has them
  std::vector<shard_state> shard_states_;
  std::vector<term> highest_terms_;  // per shard: the highest term seen in a directory or an actor's row
  /// For each replica that gossip reports as unable to write to the store, when that was first noticed.
  std::map<node_id, time_point> unready_since_;
  store_status store_;
  std::optional<std::uint64_t> last_rollback_;  // the highest `directory::last_rollback` seen
  bool must_announce_rollback_ = false;
  time_point paused_until_{};
  time_point lease_expiry_{};
  std::optional<time_point> evicted_at_;
  time_point enrolled_at_ = time_point::min();  // when this replica last added itself to the directory
  duration move_interval_{0};
  time_point next_move_{};
  bool is_leaving_ = false;
  bool is_unreachable_ = false;  // `directory::is_unreachable` for this replica
};

}  // namespace troupe::sharding
