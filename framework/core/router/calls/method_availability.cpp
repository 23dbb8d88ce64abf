#include "router/calls/method_availability.hpp"

#include <algorithm>

namespace troupe::router {

void method_availability::set_methods(balancing::replica_index replica, const method_set& methods) {
  remove(replica);
  const auto match = std::ranges::find(groups_, methods, &version_group::methods);
  if (match == groups_.end()) return groups_.push_back({methods, {replica}});
  match->replicas.insert(std::lower_bound(match->replicas.begin(), match->replicas.end(), replica), replica);
}

void method_availability::remove(balancing::replica_index replica) {
  for (auto& group : groups_) std::erase(group.replicas, replica);
  std::erase_if(groups_, [](const auto& group) { return group.replicas.empty(); });
  results_.clear();
}

std::span<const balancing::replica_index> method_availability::collect_replicas(std::uint64_t method) const {
  std::uint64_t lower_bound = 0;
  for (const auto& group : groups_) {
    const auto next = std::ranges::upper_bound(group.methods.bounds, method);
    if (next != group.methods.bounds.begin()) lower_bound = std::max(lower_bound, *(next - 1));
  }
  const auto [entry, is_new] = results_.try_emplace(lower_bound);
  auto& replicas = entry->second;
  if (is_new &&
      std::ranges::any_of(groups_, [&](const auto& group) { return group.methods.lacks(method); })) {
    for (const auto& group : groups_)
      if (!group.methods.lacks(method))
        replicas.insert(replicas.end(), group.replicas.begin(), group.replicas.end());
    std::sort(replicas.begin(), replicas.end());
  }
  return replicas;
}

bool method_availability::should_skip(balancing::replica_index replica, std::uint64_t method) const {
  return !is_missing_everywhere(method) && std::ranges::any_of(groups_, [&](const auto& group) {
    return group.methods.lacks(method) && std::ranges::binary_search(group.replicas, replica);
  });
}

bool method_availability::is_missing_everywhere(std::uint64_t method) const {
  return std::ranges::all_of(groups_, [&](const auto& group) { return group.methods.lacks(method); });
}

}  // namespace troupe::router
