#include "router/calls/traffic_split.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <numeric>
#include <string_view>

#include <troupe/ids.hpp>

namespace troupe::router {

void traffic_split::set_shares(const rpc::traffic_shares& shares) {
  shares_ = shares;
  rebuild();
}

bool traffic_split::update() {
  if (shares_ == rpc::traffic_shares()) return false;
  rebuild();
  return true;
}

void traffic_split::set_congested(balancing::replica_index replica, bool is_congested) {
  if (is_congested)
    congested_.insert(replica);
  else
    congested_.erase(replica);
}

void traffic_split::rebuild() {
  constexpr std::uint32_t points_for_all_calls = 10'000;
  constexpr auto full_weight = rpc::traffic_shares::default_weight;
  weights_.assign(replicas_->size(), full_weight);
  has_reduced_weights_ = false;
  std::vector<balancing::replica_index> out_of_rotation;
  std::map<std::string_view, std::vector<balancing::replica_index>> by_version;
  for (balancing::replica_index i = 0; i < replicas_->size(); ++i) {
    if (replicas_->has_flag(i, balancing::health_flag::absent)) continue;
    const auto& info = replicas_->info(i);
    if (const auto listed = shares_.replica_weights.find(info.name); listed != shares_.replica_weights.end())
      weights_[i] = listed->second;
    has_reduced_weights_ |= weights_[i] > 0 && weights_[i] < full_weight;
    replicas_->set_weight(i, weights_[i] > 0 ? static_cast<float>(weights_[i]) / full_weight : 1);
    (weights_[i] > 0 ? by_version[info.version] : out_of_rotation).push_back(i);
  }

  canaries_.clear();
  groups_.assign(1, 0);
  group_by_replica_.assign(replicas_->size(), stable_group);
  for (const auto& [version, percent] : shares_.canaries) {  // sorted, so all routers number the groups alike
    canaries_.push_back({version, percent, static_cast<std::uint32_t>(by_version[version].size())});
    add_group(static_cast<std::uint32_t>(std::lround(percent * 100)), by_version[version]);
  }
  add_group(0, out_of_rotation);
  const auto canary_points = std::accumulate(groups_.begin(), groups_.end(), 0u);
  total_points_ = std::max(canary_points, points_for_all_calls);
  groups_[stable_group] = total_points_ - canary_points;
  if (groups_.size() == 1) groups_.clear();
  rebuild_fits();
}

void traffic_split::add_group(std::uint32_t basis_points,
                              const std::vector<balancing::replica_index>& members) {
  for (const auto replica : members) group_by_replica_[replica] = static_cast<std::uint32_t>(groups_.size());
  if (!members.empty()) groups_.push_back(basis_points);
}

void traffic_split::rebuild_fits() {
  using balancing::version_fit;
  fits_.assign(groups_.size(), {});
  for (std::uint32_t group = 0; group < groups_.size(); ++group)
    for (const std::uint32_t own_group : group_by_replica_)
      fits_[group].push_back(groups_[own_group] == 0     ? version_fit::standby
                             : own_group == group        ? version_fit::chosen
                             : own_group == stable_group ? version_fit::stable
                                                         : version_fit::other_canary);
}

bool traffic_split::declines(balancing::replica_index replica, std::optional<std::uint64_t> key,
                             call_id call) const {
  const auto draw = mix(mix(key.value_or(call.value ^ salt_)) + replicas_->node_of(replica).value);
  return draw % rpc::traffic_shares::default_weight >= weight_of(replica);
}

double traffic_split::share_of(std::uint32_t group) const {
  return is_active() ? static_cast<double>(groups_[group]) / total_points_ : 1;
}

// The canaries take the lowest points, so raising a canary's share keeps the keys that it already has.
std::uint32_t traffic_split::group_for_key(std::uint64_t key) const {
  // The constant makes the group independent of the other hashes of the key, which select the replica.
  auto point = mix(mix(key) ^ 0x63616e617279) % total_points_;
  for (std::uint32_t group = 1; group < groups_.size(); ++group) {
    if (point < groups_[group]) return group;
    point -= groups_[group];
  }
  return stable_group;
}

bool traffic_split::should_wait(balancing::replica_index picked,
                                std::span<const balancing::replica_index> subset) const {
  const auto is_standby = [this](auto replica) { return groups_[group_by_replica_[replica]] == 0; };
  return is_standby(picked) && std::ranges::any_of(congested_, [&](auto replica) {
           return !replicas_->has_flag(replica, balancing::health_flag::absent) &&
                  !replicas_->has_flag(replica, balancing::health_flag::unresponsive) &&
                  !is_standby(replica) && (subset.empty() || std::ranges::binary_search(subset, replica));
         });
}

}  // namespace troupe::router
