// Tests for the member array: lookup, probe order and random selection.
#include "membership/swim/member_array.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::membership;

namespace {

member_record make_record(std::uint64_t node, state member_state = state::alive) {
  member_record record;
  record.id = {{node}, {1}};
  record.state = member_state;
  record.attributes = make_attributes("node-" + std::to_string(node), *parse_endpoint("10.0.0.1:7000"));
  return record;
}

node_id next_target(member_array& members, random_source& random, node_id except = {}) {
  const auto* target = members.next_probe_target(except, random);
  return target == nullptr ? node_id{} : target->id.node;
}

}  // namespace

TEST_CASE("each round probes every live peer once in a new random order") {
  random_source random(5);
  member_array members;
  for (std::uint64_t node = 1; node <= 20; ++node) members.insert(make_record(node), random);
  for (std::uint64_t node = 50; node <= 60; ++node) members.insert(make_record(node, state::dead), random);
  std::set<std::vector<node_id>> orders;
  for (int round = 0; round < 5; ++round) {
    std::vector<node_id> order;
    for (int i = 0; i < 19; ++i) order.push_back(next_target(members, random, {7}));
    CHECK(std::set<node_id>(order.begin(), order.end()).size() == 19);
    orders.insert(order);
  }
  CHECK(orders.size() == 5);
  member_array single_node;
  CHECK_FALSE(next_target(single_node, random));
  single_node.insert(make_record(7), random);
  CHECK_FALSE(next_target(single_node, random, {7}));
}

TEST_CASE("a member that joins during a round is probed by the end of the next round") {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    member_array members;
    for (std::uint64_t node = 1; node <= 20; ++node) members.insert(make_record(node), random);
    for (int i = 0; i < 10; ++i) next_target(members, random);
    members.insert(make_record(99), random);
    std::set<node_id> probed;
    for (int i = 0; i < 32; ++i) probed.insert(next_target(members, random));
    CHECK(probed.contains({99}));
    CHECK(probed.size() == 21);
  }
}

TEST_CASE("random picks are distinct and uniform and respect the filter and the member state") {
  random_source random(6);
  member_array members;
  for (std::uint64_t node = 1; node <= 10; ++node) members.insert(make_record(node), random);
  for (std::uint64_t node = 11; node <= 15; ++node) members.insert(make_record(node, state::left), random);
  CHECK(
      members.pick_live(9, random, [](const member_record& record) { return record.id.node.value % 2 == 1; })
          .size() == 5);
  std::map<node_id, int> counts;
  for (int i = 0; i < 10'000; ++i)
    for (const auto node : members.pick_live(3, random, [](const member_record&) { return true; }))
      ++counts[node];
  CHECK(counts.size() == 10);
  for (const auto& [node, count] : counts) CHECK(count == doctest::Approx(3000).epsilon(0.1));
  CHECK(members.departed().size() == members.size() - 10);
  for (const auto& record : members.departed()) CHECK(record.id.node.value > 10);
}

TEST_CASE("a member array matches a std::map after thousands of random operations") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    member_array members;
    std::map<node_id, state> reference;
    for (int step = 0; step < 3000; ++step) {
      const node_id node{1 + random.below(200)};
      const auto new_state = static_cast<state>(random.below(4));
      switch (random.below(4)) {
        case 0:
          members.erase(node);
          reference.erase(node);
          break;
        case 1:
          (void)next_target(members, random);
          break;
        default:
          if (reference.contains(node))
            CHECK(members.set_state(node, new_state, random).id.node == node);
          else
            CHECK(members.insert(make_record(node.value, new_state), random).id.node == node);
          reference[node] = new_state;
      }
    }
    CHECK(members.size() == reference.size());
    std::size_t live_count = 0;
    for (const auto& [node, member_state] : reference) {
      REQUIRE(members.contains(node));
      CHECK(members.find(node)->state == member_state);
      live_count += is_live(member_state);
    }
    CHECK(members.live_count() == live_count);
    for (std::size_t i = 0; i < members.size(); ++i)
      CHECK(is_live((members.begin() + static_cast<int>(i))->state) == (i < live_count));
    for (std::uint64_t unknown_node = 201; unknown_node < 300; ++unknown_node)
      CHECK_FALSE(members.contains({unknown_node}));
  }
}
