// The handoff manager empties the shards that move to another replica.
//
// The shard_lease_manager decides when a shard closes. The handoff manager then waits until no turn is
// running in the shard, deactivates its actors, and reports that the shard can be released.
#pragma once

#include <functional>
#include <vector>

#include "virtual_actors/activation_table.hpp"
#include "virtual_actors/runtime_context.hpp"
#include "virtual_actors/shard_coordinator.hpp"

namespace troupe::virtual_actors {

class handoff_manager {
 public:
  /// The references must outlive this object. `deactivate` starts the deactivation of an actor.
  handoff_manager(const runtime_context& runtime, totals& counters, activation_table& table,
                  shard_coordinator& coordinator, std::function<void(activation_ptr)> deactivate);

  /// Advances every handoff and counts the owned shards. Returns true if a shard has yet to move.
  bool tick(time_point now);
  /// Whether a new turn of `actor` must not start because its shard is closing. See turn::awaited_since.
  bool holds_turn(const activation& actor, time_point awaited_since) const;
  /// Ends the shard's activations without running their hooks. Running turns finish, but are abandoned.
  void drop_all(sharding::shard shard, const char* reason);

 private:
  void hand_off(sharding::shard shard, time_point now);
  /// Holds the busy actors of a closing shard. Returns true if no turn is running in the shard.
  bool quiesce(sharding::shard shard, time_point now);

  const runtime_context& runtime_;
  totals& counters_;
  activation_table& table_;
  shard_coordinator& coordinator_;
  std::function<void(activation_ptr)> deactivate_;
  std::vector<time_point> waiting_since_;  // by shard: when the wait for running turns or hooks began
};

}  // namespace troupe::virtual_actors
