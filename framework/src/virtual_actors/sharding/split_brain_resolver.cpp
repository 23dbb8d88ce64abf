#include "virtual_actors/sharding/split_brain_resolver.hpp"

#include <algorithm>

namespace troupe::sharding {

void split_brain_resolver::update(const membership_snapshot& snapshot, time_point now) {
  constexpr duration forget_dead_after = 20s;
  std::size_t alive = 0, newcomers = 0;
  for (const auto& [node, member] : snapshot.members) {
    // A replica that has just restarted is reachable, although it does not host the service yet.
    if (member.state == member_state::alive && (member.hosts_service || known_members_.contains(node)))
      newcomers += known_members_.insert(node).second, ++alive;
    if (member.state == member_state::left) known_members_.erase(node);
  }
  for (auto position = known_members_.begin(); newcomers > 0 && position != known_members_.end();)
    if (snapshot.is_alive(*position))
      ++position;
    else
      position = known_members_.erase(position), --newcomers;
  const bool is_minority = 2 * alive < known_members_.size();
  if (is_minority || alive < reachable_count_) stable_since_ = now;
  reachable_count_ = alive;
  minority_since_ = is_minority ? std::min(minority_since_, now) : never;
  if (now - stable_since_ >= forget_dead_after)
    std::erase_if(known_members_, [&](node_id node) { return !snapshot.is_alive(node); });
}

}  // namespace troupe::sharding
