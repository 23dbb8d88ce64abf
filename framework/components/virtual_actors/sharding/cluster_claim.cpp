#include "virtual_actors/sharding/cluster_claim.hpp"

namespace troupe::sharding {

std::string cluster_claim::claim_of(const peer& member) const {
  return "node " + member.name + " (epoch " + std::to_string(member.epoch.value) + ") of cluster " + cluster_;
}

cluster_claim::decision cluster_claim::check(const std::string& claim, std::uint64_t version,
                                             const membership_snapshot& membership, time_point now) {
  constexpr duration gossip_grace = 10s;  // long enough for gossip about a new member to arrive
  constexpr std::size_t max_sightings = 256;
  const auto* const local = membership.find(self_);
  if (local == nullptr) return {};
  bool is_member = false;
  for (const auto& [node, member] : membership.members) {
    const auto member_claim = claim_of(member);
    first_sightings_.erase(member_claim);
    is_member = is_member || member_claim == claim;
  }
  if (is_member) return {};
  if (first_sightings_.size() >= max_sightings) first_sightings_.clear();
  const auto& first = first_sightings_.try_emplace(claim, sighting{now, version}).first->second;
  // A process that has exited can leave one claim behind. Only a running process can make a later one.
  return {claim_of(*local),
          first.version != 0 && version > first.version && now - first.time >= gossip_grace};
}

}  // namespace troupe::sharding
