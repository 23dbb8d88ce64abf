// Detects two clusters that use one store, even if they have the same name or host different services.
//
// One row of the store, the cluster claim, names one process. Every replica reads the row periodically, and
// overwrites it with its own process if gossip does not list the named one. A single cluster therefore stops
// writing the row at once, but two clusters keep overwriting each other's claims. This class does no I/O.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "virtual_actors/sharding/membership_snapshot.hpp"

namespace troupe::sharding {

class cluster_claim {
 public:
  static constexpr duration check_interval = 5s;

  struct decision {
    std::optional<std::string> new_claim;  // the text to write to the row, if any
    bool is_foreign = false;               // the stored claim belongs to a running process of another cluster
  };

  cluster_claim(std::string cluster, node_id self) : cluster_(std::move(cluster)), self_(self) {}

  /// Evaluates the row. `claim` is its text, and `version` is its version or 0 if the row does not exist.
  decision check(const std::string& claim, std::uint64_t version, const membership_snapshot& membership,
                 time_point now) {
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

 private:
  struct sighting {
    time_point time;
    std::uint64_t version = 0;
  };

  std::string claim_of(const peer& member) const {
    return "node " + member.name + " (epoch " + std::to_string(member.epoch.value) + ") of cluster " +
           cluster_;
  }

  std::string cluster_;
  node_id self_;
  std::map<std::string, sighting> first_sightings_;  // of the claims that gossip could not explain
};

}  // namespace troupe::sharding
