#include "virtual_actors/sharding/directory.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace troupe::sharding {

const replica* directory::find(node_id node) const {
  for (const auto& entry : replicas)
    if (entry.id.node == node) return &entry;
  return nullptr;
}

bool directory::is_unreachable(node_id node) const {
  const auto* const target = find(node);
  if (target == nullptr || target->unreachable_from.empty()) return false;
  const auto staying = std::ranges::count_if(replicas, [](const replica& entry) { return entry.weight > 0; });
  const auto is_outvoted = [&](const replica& entry) {
    return entry.weight > 0 && 2 * std::ssize(entry.unreachable_from) > staying - 1;
  };
  return is_outvoted(*target) && 2 * std::ranges::count_if(replicas, is_outvoted) <= staying;
}

std::vector<weighted_node> directory::eligible_nodes() const {
  std::vector<weighted_node> nodes;
  for (const auto& entry : replicas)
    if (entry.weight > 0 && !is_unreachable(entry.id.node)) nodes.push_back({entry.id.node, entry.weight});
  return nodes;
}

std::uint32_t directory::free_heartbeat_slot() const {
  std::set<std::uint32_t> used;
  for (const auto& entry : replicas) used.insert(entry.heartbeat_slot);
  std::uint32_t slot = 0;
  while (used.contains(slot)) ++slot;
  return slot;
}

void directory::evict(node_id node, bool has_died, std::uint64_t wall_micros) {
  const auto* const evicted = find(node);
  if (evicted == nullptr) return;
  for (auto& assignment : shards) {
    if (assignment.owner != node) continue;
    assignment.previous_owner = std::exchange(assignment.owner, {});
    assignment.unsettle(wall_micros);
    if (has_died) assignment.previous_death = std::exchange(assignment.last_death, wall_micros);
    // The next owner must wait until all earlier leases have expired. Keep the longer wait, because the lease
    // of the owner before the evicted one may still be running.
    assignment.lease_remaining = std::max(assignment.lease_remaining, evicted->lease);
  }
  std::erase_if(replicas, [&](const replica& entry) { return entry.id.node == node; });
  for (auto& entry : replicas) std::erase(entry.unreachable_from, node);
}

void directory::release(shard shard_id) {
  auto& assignment = shards[shard_id];
  assignment.previous_owner = std::exchange(assignment.owner, {});
  assignment.lease_remaining = {};
}

void directory::assign(const std::vector<node_id>& target_owners, std::uint64_t wall_micros) {
  for (shard shard_id = 0; shard_id < shards.size(); ++shard_id) {
    auto& assignment = shards[shard_id];
    if (assignment.owner || !target_owners[shard_id]) continue;
    assignment.owner = target_owners[shard_id];
    assignment.term = std::max({assignment.term + 1, assignment.settled_term, wall_micros});
  }
}

}  // namespace troupe::sharding
