// Routing of calls to virtual actors. Only the replica that owns a key executes its calls, so they are never
// hedged. The router guesses the owner, and any other replica redirects it. A wrong guess costs a round trip.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/random.hpp>
#include <troupe/base/time.hpp>
#include <troupe/router/core/call.hpp>

#include "balancing/replica_set.hpp"
#include "router/core/call_state.hpp"
#include "virtual_actors/sharding/shards.hpp"

namespace troupe::router {

class peer_manager;
struct service_state;

/// The presumed owner of each shard: the highest bidder, until a replica names another one. Keys are hashes
/// of affinity keys.
class owner_hints {
 public:
  /// Nobody where there is no replica, or the last one did not know.
  node_id of(std::uint64_t key, const balancing::replica_set& among);
  void note(std::uint64_t key, node_id owner);

 private:
  std::vector<std::optional<node_id>> by_shard_{sharding::shard_count};
};

struct owner_route {
  std::optional<balancing::picked_replica> replica;  // none: the call must wait
  bool waits_for_connection = false;                 // the owner's connection is full, or is being opened
};

/// Picks the presumed owner of the call's key. If that replica is unusable, picks one that can name the
/// current owner. A call waits at most `patience` for the first connection to the owner. May append a dial
/// to `out`.
owner_route route_to_owner(const call_state& call, service_state& service, peer_manager& peers,
                           duration patience, random_source& random, time_point now, actions& out);

/// When to retry a call that keeps being redirected: at `earliest` or later, or `never` if too little time
/// would remain.
time_point redirect_retry_time(const call_state& call, const attempt_record& last, time_point earliest,
                               time_point now);

}  // namespace troupe::router
