#include "virtual_actors/sharding/directory.hpp"

#include <algorithm>
#include <utility>

namespace troupe::sharding {

const replica* directory::find(node_id node) const {
  for (const auto& each : replicas)
    if (each.self.node == node) return &each;
  return nullptr;
}

std::vector<bidder> directory::bidders() const {
  std::vector<bidder> all;
  for (const auto& each : replicas)
    if (each.weight > 0) all.push_back({each.self.node, each.weight});
  return all;
}

void directory::evict(node_id node) {
  const auto* const evicted = find(node);
  if (evicted == nullptr) return;
  for (auto& each : shards) {
    if (each.holder != node) continue;
    each.former = std::exchange(each.holder, {});
    // It may itself have been waiting for a longer lease to end.
    each.unexpired = std::max(each.unexpired, evicted->lease);
  }
  std::erase_if(replicas, [&](const replica& each) { return each.self.node == node; });
}

void directory::let_go(shard which) {
  auto& freed = shards[which];
  freed.former = std::exchange(freed.holder, {});
  freed.unexpired = {};
}

void directory::assign(const std::vector<node_id>& placed, std::uint64_t wall) {
  for (shard which = 0; which < shards.size(); ++which) {
    auto& each = shards[which];
    if (each.holder || !placed[which]) continue;
    each.holder = placed[which];
    each.term = std::max(each.term + 1, wall);
  }
}

}  // namespace troupe::sharding
