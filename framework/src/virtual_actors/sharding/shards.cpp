#include "virtual_actors/sharding/shards.hpp"

#include <cmath>

#include <troupe/base/hash.hpp>

namespace troupe::sharding {

double bid(const bidder& by, shard which) {
  const auto drawn = mix(mix(by.node.value) + which) >> 12;
  return by.weight / -std::log((static_cast<double>(drawn) + .5) * 0x1.0p-52);
}

std::vector<node_id> place(std::span<const bidder> among, std::uint32_t shards) {
  constexpr double load_max = 1.1;
  std::vector<node_id> owners(shards);
  if (among.empty()) return owners;
  double weights = 0;
  for (const auto& each : among) weights += each.weight;
  std::vector<double> room;
  for (const auto& each : among) room.push_back(load_max * shards * each.weight / weights);
  for (shard which = 0; which < shards; ++which) {
    std::size_t winner = 0;
    double most = 0;
    for (std::size_t i = 0; i < among.size(); ++i)
      if (const auto offered = room[i] > 0 ? bid(among[i], which) : 0; offered > most)
        winner = i, most = offered;
    owners[which] = among[winner].node;
    --room[winner];
  }
  return owners;
}

}  // namespace troupe::sharding
