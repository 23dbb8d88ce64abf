// The shard lease manager is one replica's state machine for the ownership of shards (groups of virtual
// actors). It decides which shards the replica may serve, which it should hand off, and what it should write
// to the shard directory, the shared record of each shard's owner. It does no I/O.
//
// A replica adds itself to the directory. A shard changes owner in one of two ways: the owner releases it
// after deactivating its actors, or another replica that considers the owner dead evicts the owner.
// Membership only triggers these changes. The compare-and-set in the store decides whether they take effect.
//
// During a handoff, a shard passes through these phases (a turn is one call or timer that an actor runs):
//
//   open --due to move--> closing --no turn running--> emptying --no actor left--> released
//     ^----turn too slow-----'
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

#include <troupe/virtual_actors/sharding/options.hpp>

#include "virtual_actors/sharding/directory.hpp"
#include "virtual_actors/sharding/membership_snapshot.hpp"
#include "virtual_actors/sharding/split_brain_resolver.hpp"

namespace troupe::sharding {

enum class shard_status : std::uint8_t {
  serving,
  waiting,          // this replica owns the shard, but is handing it off or is waiting for a lease
  owned_elsewhere,  // another replica owns the shard, as of the last read of the shard directory
  uncertain,        // ownership cannot be confirmed; see `uncertainty_reason`
};

enum class access_mode : bool { read, save };
enum class phase : std::uint8_t { open, closing, emptying, released };

class shard_lease_manager {
 public:
  /// `generation` distinguishes this instance of the service from earlier ones in the same process.
  shard_lease_manager(node_id self, std::uint64_t generation, const options& settings,
                      std::uint32_t shards = shard_count);

  // --- Inputs --------------------------------------------------------------------------------------

  void update_membership(membership_snapshot snapshot, time_point now);
  /// Makes `stored` the current shard directory (the table of shard owners), and renews this replica's lease.
  /// `request_started` is when this replica sent the store request that read or wrote `stored`. Returns the
  /// shards that this replica has lost, even if it has regained them since. The caller must drop the actors
  /// of those shards immediately.
  /// REQUIRES: `stored` has the same number of shards as the current directory and is not older.
  std::vector<shard> update_directory(directory stored, time_point request_started, time_point now);
  /// Renews the lease after a read that started at `request_started` has confirmed the current directory.
  void renew_lease(time_point request_started) {
    lease_expiry_ = std::max(lease_expiry_, request_started + settings_.lease);
  }
  /// Starts a graceful leave: the replica hands off all of its shards and accepts no new ones.
  void leave();

  // --- Decisions -----------------------------------------------------------------------------------

  /// Returns a new shard directory (the table of shard owners) to replace `current_directory()`, or nullopt
  /// if nothing needs to change. Under `consistency::none`, the caller passes the result to
  /// `update_directory` without writing it to the store. `wall_micros` is the time since the Unix epoch.
  std::optional<directory> propose_directory(time_point now, std::uint64_t wall_micros) const;
  /// Starts handing off ("closes") the shards that belong on another replica. The starts are spread evenly
  /// over `options::rebalance_window`, except that shards without actors close immediately. A shard whose
  /// running calls do not finish in time is reopened and tried again later. Returns true if any shard still
  /// has to move.
  bool pace_handoffs(time_point now, const std::function<bool(shard)>& has_actors);
  /// Moves a shard that is being handed off to another replica one step further: from `closing` to
  /// `emptying`, or from `emptying` to `released`.
  /// REQUIRES: the shard's phase is `closing` or `emptying`.
  void advance_phase(shard shard_id);
  /// Sets whether new calls and timers may still start in a shard whose handoff has begun.
  void allow_turns_while_closing(shard shard_id, bool allow) { shard_states_[shard_id].allows_turns = allow; }

  // --- Queries -------------------------------------------------------------------------------------

  shard_status status_of(shard shard_id, time_point now) const;
  /// Returns true if a call's response may be sent, because this replica's lease on its shards is valid or is
  /// not needed. A successful save does not replace the lease: if the lease has expired, the shard's next
  /// owner may have loaded the actor's state before the save.
  bool may_respond(access_mode access, time_point now) const {
    return !needs_lease(access) || now < lease_expiry_;
  }
  bool needs_lease(access_mode access) const {
    return settings_.consistency >= (access == access_mode::save ? consistency::fence : consistency::lease);
  }
  phase phase_of(shard shard_id) const { return shard_states_[shard_id].phase; }
  /// Returns the fencing token under which this replica owns the shard, or 0 if it does not own the shard.
  term term_of(shard shard_id) const { return shard_states_[shard_id].term; }
  /// Returns the reason why this replica cannot tell which node owns a shard of virtual actors, such as "this
  /// node has not joined the cluster yet". Used in error messages.
  std::string uncertainty_reason(time_point now) const;
  /// Describes a problem with this replica's shard ownership that needs an operator's attention if it
  /// persists. Returns an empty string if there is none.
  std::string health_problem(time_point now) const;
  bool is_enrolled() const { return is_enrolled_in(directory_); }
  /// Returns true if this replica rejects calls because it is on the minority side of a partition.
  bool is_in_minority(time_point now) const;
  bool has_left() const;
  const directory& current_directory() const { return directory_; }
  /// Returns the name of `node`, its ID in hex if the name is unknown, or an empty string if `node` is unset.
  std::string name_of(node_id node) const;

 private:
  struct shard_state {
    sharding::term term = 0;
    sharding::phase phase = phase::open;
    bool allows_turns = false;
    std::uint8_t reopen_count = 0;
    time_point usable_at{};  // when the previous owner's lease has certainly expired
    // In phase `open`, the earliest time to start handing the shard off. In phase `closing`, the time at
    // which the handoff gives up and the shard reopens.
    time_point next_transition{};
  };

  bool is_enrolled_in(const directory& candidate) const;
  bool may_enroll(time_point now) const;
  bool may_evict(time_point now) const;
  bool should_evict(const replica& other, time_point now) const;
  /// Returns another replica that gossip has reported but that the shard directory does not list, or null if
  /// there is none.
  const peer* find_unenrolled_replica() const;
  bool should_move(shard shard_id) const;
  void track_unknown_replicas(time_point now);
  void apply_local_changes(directory& proposed, time_point now) const;
  void derive_from_membership(directory& proposed) const;

  node_id self_;
  std::uint64_t generation_;
  options settings_;
  membership_snapshot membership_;
  split_brain_resolver resolver_;
  directory directory_;
  std::vector<node_id> target_owners_;  // per shard: the replica that should own it
  std::vector<shard_state> shard_states_;
  /// For each replica in `directory_` that gossip has not reported, when that was first noticed.
  std::map<identity, time_point> unknown_since_;
  time_point lease_expiry_{};
  std::optional<time_point> evicted_at_;
  time_point on_probation_until_{};
  duration move_interval_{0};
  time_point next_move_{};
  bool is_leaving_ = false;
};

}  // namespace troupe::sharding
