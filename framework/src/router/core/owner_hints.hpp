// Which replica a caller believes to own a key of virtual actors: the one that bids most for its shard, until
// a replica says otherwise. A wrong belief costs a round trip, and nothing else.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "balancing/replica_set.hpp"
#include <troupe/base/ids.hpp>
#include "virtual_actors/sharding/shards.hpp"

namespace troupe::router {

/// Keys are hashes of affinity keys.
class owner_hints {
 public:
  /// Nobody where there is no replica, or the last one did not know.
  node_id of(std::uint64_t key, const balancing::replica_set& among);
  void note(std::uint64_t key, node_id owner);

 private:
  std::vector<std::optional<node_id>> by_shard_{sharding::shard_count};
};

}  // namespace troupe::router
