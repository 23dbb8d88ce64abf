#include "virtual_actors/sharding/split_brain_resolver.hpp"

#include <algorithm>

namespace troupe::sharding {

void split_brain_resolver::see(const membership_snapshot& latest, time_point now) {
  constexpr duration dead_count_for = 20s;
  std::size_t alive = 0, newcomers = 0;
  for (const auto& [node, member] : latest.members) {
    if (member.is == presence::alive) newcomers += known_.insert(node).second, ++alive;
    if (member.is == presence::left) known_.erase(node);
  }
  for (auto each = known_.begin(); newcomers > 0 && each != known_.end();)
    if (latest.reaches(*each))
      ++each;
    else
      each = known_.erase(each), --newcomers;
  const bool lost = latest.isolated || 2 * alive < known_.size();
  if (lost || alive < reached_) calm_since_ = now;
  reached_ = alive;
  lost_since_ = lost ? std::min(lost_since_, now) : never;
  if (now - calm_since_ >= dead_count_for)
    std::erase_if(known_, [&](node_id each) { return !latest.reaches(each); });
}

}  // namespace troupe::sharding
