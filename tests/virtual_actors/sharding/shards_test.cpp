#include "virtual_actors/sharding/shards.hpp"

#include <algorithm>
#include <string>

#include <doctest/doctest.h>

namespace {

using namespace troupe;
using namespace troupe::sharding;

std::vector<bidder> bidders(int count, int cluster = 0) {
  std::vector<bidder> all;
  for (int i = 0; i < count; ++i) all.push_back({node_id_of(std::to_string(cluster), std::to_string(i))});
  return all;
}

}  // namespace

TEST_CASE("no replica gets more than 1.1 times the share of its weight") {
  for (const int count : {1, 2, 7, 100}) {
    auto all = bidders(count);
    all.front().weight = 300;
    const auto owners = place(all);
    CHECK(std::count(owners.begin(), owners.end(), node_id{}) == 0);
    for (const auto& each : all)
      CHECK(static_cast<double>(std::count(owners.begin(), owners.end(), each.node)) <
            1.1 * shard_count * each.weight / (100 * count + 200) + 1);
  }
}

TEST_CASE("a fifth replica moves at most 1.3 times a fifth of the shards, whatever their names are") {
  for (int cluster = 0; cluster < 500; ++cluster) {
    const auto before = place(bidders(4, cluster)), after = place(bidders(5, cluster));
    int moved = 0;
    for (shard which = 0; which < shard_count; ++which) moved += before[which] != after[which];
    CHECK(moved <= 1.3 * shard_count / 5);
  }
}

TEST_CASE("the order of the replicas does not matter, and without any a shard is nobody's") {
  auto all = bidders(9);
  const auto owners = place(all);
  std::reverse(all.begin(), all.end());
  CHECK(place(all) == owners);
  CHECK(place({}) == std::vector<node_id>(shard_count));
}
