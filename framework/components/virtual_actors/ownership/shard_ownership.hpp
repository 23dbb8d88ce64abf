// One service instance's view of shard ownership. It decides whether the instance may run a call, and makes
// calls wait while the owner of their shard is uncertain. It combines the coordinator's latest snapshot with
// the instance's own progress in handoffs, so a call takes no lock.
//
// Two rules make it safe that the snapshot arrives late:
// - The instance drops the actors of lost shards in the same step in which it adopts a newer lease.
// - The coordinator releases a shard only after `confirm_drained`, which no snapshot can undo.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/synchronization.hpp>

#include "virtual_actors/instance/runtime_context.hpp"
#include "virtual_actors/ownership/shard_coordinator.hpp"

namespace troupe::virtual_actors {

/// The response to a call that this replica cannot execute, at least not now.
struct redirection {
  node_id owner;  // the node to try next, which may be this one; unset if the owner is unknown
  std::string reason;
};

/// Whether a call comes from an `on_deactivate` hook that a handoff is waiting for, on this node or another.
/// Such a call runs even while its own shard is being handed off, because two shards could otherwise wait for
/// each other.
enum class call_origin : bool { ordinary, handoff };

class shard_ownership {
 public:
  /// Receives shards whose actors must be dropped immediately, and the reason.
  using change_listener = std::function<void(const std::vector<sharding::shard>&, const char* reason)>;

  /// `on_change` is called when the directory or a handoff has changed. It receives the shards that this
  /// instance has lost, including any that it has since regained. It receives all of `shards()` if the store
  /// has lost data. `runtime` must outlive this object. REQUIRES: a coordinator has published a snapshot.
  shard_ownership(const runtime_context& runtime, change_listener on_change);
  shard_ownership(const shard_ownership&) = delete;

  /// Adopts the coordinator's latest snapshot, and wakes the waiting calls.
  void update();
  /// Wakes the waiting calls, so that they can time out. Must be called at least every 50 ms.
  void tick() { waiters_.wake_all(); }
  /// Asks the coordinator to read the shard directory again.
  void refresh_directory();
  /// Reports that an actor's row has a higher term than the one under which this replica owns the shard.
  void report_newer_term(sharding::shard shard, sharding::term saved_term);
  /// Reports proof that the store has lost committed data. Logs `detail`, and makes all replicas drop their
  /// actors. This instance's actors have ended when the function returns.
  void report_rollback(const std::string& detail);

  /// Returns the shards that this instance runs whenever the replica owns them.
  const std::vector<sharding::shard>& shards() const { return shards_; }
  /// Returns the replica's leases. The reference is valid until the caller suspends.
  const sharding::shard_lease_manager& leases() const { return snapshot_->leases; }
  const sharding::shard_assignment& assignment_of(sharding::shard shard) const {
    return leases().current_directory().shards[shard];
  }
  std::uint64_t revision() const { return snapshot_->revisions.current; }

  // --- Calls -----------------------------------------------------------------------------------------

  bool serves(sharding::shard shard, time_point now, call_origin origin = call_origin::ordinary) const {
    return status_of(shard, now, origin) == sharding::shard_status::serving;
  }
  /// Returns an awaitable that completes at the next `tick` or `update`.
  auto wait_for_update() { return detail::wakeup_awaiter(waiters_); }
  /// Waits until this instance serves `shard`, and then returns nullopt. Returns a `redirection` instead if
  /// another replica owns the shard, if the store is failing, or if the wait exceeds about 100 ms.
  task<std::optional<redirection>> admit(sharding::shard shard, call_origin origin = call_origin::ordinary);
  /// Returns where to retry a call that this replica cannot execute for `shard`, and the reason.
  redirection redirect(sharding::shard shard, time_point now) const;

  // --- Handoffs --------------------------------------------------------------------------------------

  sharding::phase phase_of(sharding::shard shard) const;
  /// Sets whether new calls and timers may still start while the shard's phase is `closing`.
  void allow_turns_while_closing(sharding::shard shard, bool allow) { states_[shard].allows_turns = allow; }
  /// Moves the shard to the phase `emptying`. It then stays closed to ordinary calls, even if the coordinator
  /// reopens it.
  void start_emptying(sharding::shard shard);
  /// Lets the coordinator release the shards in `drained`.
  /// REQUIRES: their phase is `emptying`, and they have no actors.
  void confirm_drained(const std::vector<sharding::shard>& drained);
  /// If another replica owns `shard` and lacks `method`, a `method_set` key, asks it to hand the shard off.
  /// Returns false if that is impossible, because this replica lacks it too.
  bool require_method(sharding::shard shard, std::uint64_t method);

 private:
  struct shard_state {
    bool is_local = false;  // the shard is in `shards_`
    bool allows_turns = false;
    std::optional<sharding::phase> final_phase;  // `emptying` or `released`; overrides the snapshot
  };

  sharding::shard_status status_of(sharding::shard shard, time_point now, call_origin origin) const;
  /// Returns true if the store's health is unknown or bad, for example because the coordinator is stuck.
  bool is_heartbeat_overdue(time_point now) const { return now >= snapshot_->writable_until; }
  void apply_changes(const ownership_revisions& previous);
  /// Makes the coordinator check that the owner of `shard` accepts connections.
  void report_redirect(sharding::shard shard);

  const runtime_context& runtime_;
  change_listener on_change_;
  std::shared_ptr<const ownership_snapshot> snapshot_;
  std::vector<sharding::shard> shards_;
  std::vector<shard_state> states_;
  std::set<node_id> reported_owners_;   // since the last `update`
  bool has_requested_refresh_ = false;  // since the last `update`
  bool awaits_reset_ = false;           // the coordinator has yet to act on a rollback that was found here
  detail::permit_pool waiters_{0};
};

}  // namespace troupe::virtual_actors
