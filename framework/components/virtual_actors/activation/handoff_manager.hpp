// The handoff manager drains the shards (groups of virtual actors) that are moving to another replica.
//
// The `shard_lease_manager` decides when a shard starts to move. The handoff manager then waits until none of
// the shard's actors is busy, removes them from memory, and reports that this replica can give up the shard.
//
// The `on_deactivate` hooks may call actors in shards that are being drained too. Those calls activate their
// targets again, so the manager keeps deactivating actors until the shard is empty.
#pragma once

#include <functional>
#include <vector>

#include "virtual_actors/activation/activation_table.hpp"
#include "virtual_actors/instance/runtime_context.hpp"
#include "virtual_actors/ownership/shard_ownership.hpp"

namespace troupe::virtual_actors {

/// Returns the origin of the request of `ctx`, which is null for work without a request. The origin travels
/// with nested calls in the request's waiting turns (`WaitingTurn` in call.capnp).
call_origin origin_of(const context* ctx);

class handoff_manager {
 public:
  /// The references must outlive this object. `deactivate` starts the deactivation of an actor.
  handoff_manager(const runtime_context& runtime, activation_table& table, shard_ownership& ownership,
                  std::function<void(activation_ptr)> deactivate);

  /// Advances the handoffs of this instance's shards. Returns true if any of them is in progress.
  bool tick(time_point now);
  /// Returns true if a handoff keeps a new turn of `actor` from starting. See `turn::chain_started`.
  bool blocks_turn(const activation& actor, time_point chain_started,
                   call_origin origin = call_origin::ordinary) const;
  /// Drops the shard's actors from memory without running `on_deactivate`. Running calls finish, but their
  /// results are discarded.
  void drop_all(sharding::shard shard, const char* reason);

 private:
  /// Returns true if the shard has just been drained.
  bool hand_off(sharding::shard shard, time_point now);
  /// Blocks new calls to the shard's busy actors. Returns true once none of its actors is busy.
  bool quiesce(sharding::shard shard, time_point now);

  const runtime_context& runtime_;
  activation_table& table_;
  shard_ownership& ownership_;
  std::function<void(activation_ptr)> deactivate_;
  std::vector<time_point> waiting_since_;  // per shard: when the wait for running calls or hooks began
  std::uint64_t idle_revision_ = 0;        // a revision of ownership that leaves nothing to do
};

}  // namespace troupe::virtual_actors
