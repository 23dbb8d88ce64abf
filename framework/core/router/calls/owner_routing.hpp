// Routing of calls to virtual actors. Only the replica that owns a key executes its calls, so they are never
// hedged. The router guesses the owner. If the guess is wrong, the replica rejects the call and names the
// actual owner, which costs one round trip.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "balancing/replica_set.hpp"
#include "router/calls/call.hpp"
#include "router/calls/call_state.hpp"
#include "router/calls/shard_placement.hpp"

namespace troupe::router {

/// Caches which node is believed to own each shard of a service's virtual actors. The initial guess comes
/// from rendezvous hashing, and is replaced when a replica reports another owner. In the functions below, the
/// parameter `key` is the hash of the key that identifies an actor.
class owner_hints {
 public:
  /// Returns the node that is believed to own the virtual actor with `key`. Returns 0 if there are no
  /// replicas, or if the last replica contacted did not know the owner.
  node_id owner_of(std::uint64_t key, const balancing::replica_set& replicas);
  void set_owner(std::uint64_t key, node_id owner);

 private:
  std::vector<std::optional<node_id>> by_shard_{sharding::shard_count};
};

/// Returns the time at which to retry a virtual actor call that keeps reaching replicas that do not own the
/// actor. The result is no earlier than `earliest`. It is `never` if too little time would remain before the
/// deadline, and no attempt can have been executed so far.
time_point redirect_retry_time(const call_state& call, const attempt_record& last, time_point earliest,
                               time_point now);

}  // namespace troupe::router
