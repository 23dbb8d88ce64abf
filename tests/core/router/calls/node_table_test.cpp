// Tests for the router's table of known nodes, and for the distance between zones.
#include <doctest/doctest.h>

#include "components_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

}  // namespace

TEST_CASE("zones with the same prefix before the slash are in the same region") {
  using balancing::distance;
  CHECK(distance_between("eu/a", "eu/a") == distance::same_zone);
  CHECK(distance_between("eu/a", "") == distance::same_zone);
  CHECK(distance_between("eu/a", "eu/b") == distance::same_region);
  CHECK(distance_between("eu/a", "us/a") == distance::remote);
}

TEST_CASE("a pointer to a node stays valid while other nodes are added and erased") {
  node_table nodes;
  CHECK(nodes.find(node_number(0)) == nullptr);
  node_state* first = &nodes.add(node_number(0));
  for (int i = 1; i < 1000; ++i) nodes.add(node_number(i));
  for (int i = 1; i < 1000; ++i) nodes.erase(node_number(i));
  CHECK(nodes.find(node_number(0)) == first);
  CHECK(nodes.find(node_number(1)) == nullptr);
}

TEST_CASE("a node accepts calls only if its connection is up and not congested") {
  node_state node;
  CHECK_FALSE(node.accepts_calls());
  node.link = link_state::up;
  CHECK(node.accepts_calls());
  node.congested = true;
  CHECK_FALSE(node.accepts_calls());
}

TEST_CASE("a node's replica is found by its service") {
  node_state node;
  node.replicas.push_back({3, 17});
  REQUIRE(node.find(3) != nullptr);
  CHECK(node.find(3)->index == 17);
  CHECK(node.find(3)->is_in_subset);
  CHECK(node.find(4) == nullptr);
}
