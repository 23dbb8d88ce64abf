// Tests the assignment of shards to replicas: balance, stability and determinism.
#include "router/calls/shard_placement.hpp"

#include <algorithm>
#include <string>

#include <doctest/doctest.h>

namespace {

using namespace troupe;
using namespace troupe::sharding;

std::vector<weighted_node> make_replicas(int count, int cluster = 0) {
  std::vector<weighted_node> replicas;
  for (int i = 0; i < count; ++i)
    replicas.push_back({node_id_of(std::to_string(cluster), std::to_string(i))});
  return replicas;
}

}  // namespace

TEST_CASE("no replica receives more than 1.1 times its weighted share of the shards") {
  for (const int count : {1, 2, 7, 100}) {
    auto replicas = make_replicas(count);
    replicas.front().weight = 300;
    const auto owners = place_shards(replicas);
    CHECK(std::count(owners.begin(), owners.end(), node_id{}) == 0);
    for (const auto& replica : replicas)
      CHECK(static_cast<double>(std::count(owners.begin(), owners.end(), replica.node)) <
            1.1 * shard_count * replica.weight / (100 * count + 200) + 1);
  }
}

TEST_CASE("adding a fifth replica moves at most 1.3 times a fifth of the shards") {
  for (int cluster = 0; cluster < 500; ++cluster) {
    const auto before = place_shards(make_replicas(4, cluster)),
               after = place_shards(make_replicas(5, cluster));
    int moved = 0;
    for (shard index = 0; index < shard_count; ++index) moved += before[index] != after[index];
    CHECK(moved <= 1.3 * shard_count / 5);
  }
}

TEST_CASE("placement ignores the order of the replicas and leaves shards unassigned if there are none") {
  auto replicas = make_replicas(9);
  const auto owners = place_shards(replicas);
  std::reverse(replicas.begin(), replicas.end());
  CHECK(place_shards(replicas) == owners);
  CHECK(place_shards({}) == std::vector<node_id>(shard_count));
}
