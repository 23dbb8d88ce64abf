// The split-brain resolver detects whether this node is on the minority side of a network partition, like
// Akka's "keep majority" strategy. It compares the number of reachable members with the number of known
// members. Only members that host the service are counted.
//
// The set of known members shrinks in three ways:
// - A member that leaves gracefully is forgotten immediately.
// - Dead members are forgotten once no member has been lost for 20 s, but never by a minority. A cluster can
//   therefore shrink one node at a time, while a partitioned minority never mistakes itself for the whole
//   cluster.
// - A new member replaces an unreachable one. Otherwise a crash-looping program that gets a new name on each
//   start would eventually outnumber the live members.
#pragma once

#include <cstddef>
#include <set>

#include <troupe/base/time.hpp>

#include "virtual_actors/sharding/membership_snapshot.hpp"

namespace troupe::sharding {

class split_brain_resolver {
 public:
  void update(const membership_snapshot& snapshot, time_point now);
  /// Counts `member` toward the cluster size from which a majority is computed, even though gossip has not
  /// reported it. An example is a member that is listed in the shard directory.
  void add_known_member(node_id member) { known_members_.insert(member); }

  std::size_t reachable_count() const { return reachable_count_; }
  std::size_t known_count() const { return known_members_.size(); }
  /// Returns the time since which this node has reached fewer than half of the known
  /// members. Returns `never` if it reaches at least half.
  time_point minority_since() const { return minority_since_; }
  /// Returns true if more than half of the known members are reachable, which can hold for only one side of a
  /// partition.
  bool has_strict_majority() const { return 2 * reachable_count_ > known_members_.size(); }

 private:
  std::set<node_id> known_members_;
  std::size_t reachable_count_ = 0;
  time_point stable_since_{};
  time_point minority_since_ = never;
};

}  // namespace troupe::sharding
