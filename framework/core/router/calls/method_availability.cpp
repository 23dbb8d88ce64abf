#include "router/calls/method_availability.hpp"

#include <algorithm>

#include <troupe/result.hpp>

namespace troupe::router {

void method_availability::set_methods(balancing::replica_index replica, const method_set& methods,
                                      std::uint64_t schema_digest) {
  remove(replica);
  const auto match = std::ranges::find_if(groups_, [&](const version_group& group) {
    return group.methods == methods && group.schema_digest == schema_digest;
  });
  if (match == groups_.end()) return groups_.push_back({methods, schema_digest, {replica}});
  match->replicas.insert(std::lower_bound(match->replicas.begin(), match->replicas.end(), replica), replica);
}

void method_availability::remove(balancing::replica_index replica) {
  for (auto& group : groups_) std::erase(group.replicas, replica);
  std::erase_if(groups_, [](const auto& group) { return group.replicas.empty(); });
  results_.clear();
}

const method_availability::version_group& method_availability::group_of(
    balancing::replica_index replica) const {
  const auto group = std::ranges::find_if(groups_, [&](const auto& candidate) {
    return std::ranges::binary_search(candidate.replicas, replica);
  });
  TROUPE_INVARIANT(group != groups_.end());
  return *group;
}

std::span<const balancing::replica_index> method_availability::collect_replicas(
    const called_method& method) const {
  const bool is_missing = is_missing_everywhere(method);
  std::string included;  // allocates only for more than 15 groups
  for (const auto& group : groups_)
    included += (is_missing || !group.methods.lacks(method.key)) && is_accepted(group, method) ? '1' : '0';
  if (included.find('0') == std::string::npos) return {};
  const auto [entry, is_new] = results_.try_emplace(included);
  auto& replicas = entry->second;
  if (!is_new) return replicas;
  for (std::size_t i = 0; i < groups_.size(); ++i)
    if (included[i] == '1')
      replicas.insert(replicas.end(), groups_[i].replicas.begin(), groups_[i].replicas.end());
  std::ranges::sort(replicas);
  return replicas;
}

bool method_availability::should_skip(balancing::replica_index replica, const called_method& method) const {
  const auto& group = group_of(replica);
  return !is_accepted(group, method) || (group.methods.lacks(method.key) && !is_missing_everywhere(method));
}

bool method_availability::is_missing_everywhere(const called_method& method) const {
  return std::ranges::all_of(groups_, [&](const auto& group) {
    return group.methods.lacks(method.key) || !is_accepted(group, method);
  });
}

}  // namespace troupe::router
