// Is this node on the smaller side of a split? It counts whom it reaches among the members that it knew.
//
// A member that has left is forgotten at once. The dead are forgotten when no member has been lost for a
// while, and not by a minority: so a cluster may shrink one by one, and what is cut off never comes to take
// itself for the whole. (Akka's "keep majority".) A newcomer takes the place of one that is missed: else a
// program that crashes again and again, under a new name each time, would come to outvote the living.
#pragma once

#include <cstddef>
#include <set>

#include <troupe/base/time.hpp>

#include "virtual_actors/sharding/membership_snapshot.hpp"

namespace troupe::sharding {

class split_brain_resolver {
 public:
  void see(const membership_snapshot& latest, time_point now);
  /// Of a member that it has heard of otherwise.
  void count(node_id member) { known_.insert(member); }

  std::size_t reached() const { return reached_; }
  std::size_t known() const { return known_.size(); }
  /// Since when it reaches less than half; `never` while that is not so.
  time_point lost_since() const { return lost_since_; }
  /// More than half: no other side can say the same.
  bool is_strict() const { return 2 * reached_ > known_.size(); }

 private:
  std::set<node_id> known_;
  std::size_t reached_ = 0;
  time_point calm_since_{};
  time_point lost_since_ = never;
};

}  // namespace troupe::sharding
