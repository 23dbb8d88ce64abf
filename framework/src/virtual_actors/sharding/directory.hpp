// Which replicas keep a service's virtual actors, and which of them holds each shard: one row of the store,
// changed by compare-and-set. Members' views differ; of this there is one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

#include "virtual_actors/sharding/shards.hpp"

namespace troupe::sharding {

/// One holder's time with a shard. Each is higher than the one before, and else the microseconds since 1970
/// at which it began: so it is higher, too, where the directory itself was lost. 0: none.
using term = std::uint64_t;

struct replica {
  identity self;
  std::uint64_t life = 0;  // tells it from the one before it where a service is made anew within its node
  std::string name;
  std::uint32_t weight = 0;  // 0: it is leaving
  duration lease{0};         // for how long it answers by what it has read here

  friend bool operator==(const replica&, const replica&) = default;
};

struct holding {
  node_id holder;  // one of the replicas, or nobody
  node_id former;
  sharding::term term = 0;
  duration unexpired{0};  // for so long after this was written a former holder may answer; 0: it has let go

  friend bool operator==(const holding&, const holding&) = default;
};

struct directory {
  std::vector<replica> replicas;  // each node once
  std::vector<holding> shards;
  std::string cluster;  // of the replicas

  /// Null where it is not enrolled.
  const replica* find(node_id node) const;
  /// Those that stay.
  std::vector<bidder> bidders() const;

  /// It is not enrolled any more, and what it held is nobody's. It may not know that.
  void evict(node_id node);
  /// By its holder, which does not answer for it any more.
  void let_go(shard which);
  /// What is nobody's goes where it should be. `wall`: microseconds since 1970.
  void assign(const std::vector<node_id>& placed, std::uint64_t wall);

  friend bool operator==(const directory&, const directory&) = default;
};

}  // namespace troupe::sharding
