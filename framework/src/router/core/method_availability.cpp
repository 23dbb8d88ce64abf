#include "router/core/method_availability.hpp"

#include <algorithm>

namespace troupe::router {

void method_availability::note(balancing::replica_index replica, const method_set& has) {
  remove(replica);
  const auto same = std::find_if(all_.begin(), all_.end(), [&](const auto& each) { return each.has == has; });
  if (same == all_.end()) return all_.push_back({has, {replica}});
  same->replicas.insert(std::lower_bound(same->replicas.begin(), same->replicas.end(), replica), replica);
}

void method_availability::remove(balancing::replica_index replica) {
  for (auto& each : all_) {
    const auto [first, end] = std::equal_range(each.replicas.begin(), each.replicas.end(), replica);
    each.replicas.erase(first, end);
  }
  std::erase_if(all_, [](const auto& each) { return each.replicas.empty(); });
}

std::span<const balancing::replica_index> method_availability::gather(std::uint64_t method) const {
  if (std::none_of(all_.begin(), all_.end(), [&](const auto& each) { return each.has.lacks(method); }))
    return {};
  gathered_.clear();
  for (const auto& each : all_)
    if (!each.has.lacks(method))
      gathered_.insert(gathered_.end(), each.replicas.begin(), each.replicas.end());
  std::sort(gathered_.begin(), gathered_.end());
  return gathered_;
}

bool method_availability::passes_over(balancing::replica_index replica, std::uint64_t method) const {
  return !all_lack(method) && std::any_of(all_.begin(), all_.end(), [&](const auto& each) {
    return each.has.lacks(method) && std::binary_search(each.replicas.begin(), each.replicas.end(), replica);
  });
}

bool method_availability::all_lack(std::uint64_t method) const {
  return std::all_of(all_.begin(), all_.end(), [&](const auto& each) { return each.has.lacks(method); });
}

}  // namespace troupe::router
