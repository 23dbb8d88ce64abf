// What the statistics are told of a node.
#include "router/core/replica_health.hpp"

#include <doctest/doctest.h>

#include "parts_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

}  // namespace

TEST_CASE("each thing that speaks against a node is told to the statistics, and taken back") {
  using balancing::health_flag;
  parts_fixture parts;
  parts.connected(1);
  node_state& node = *parts.links.find(node_number(1));
  const auto is = [&](health_flag asked) {
    update_replica_health(node, parts.services);
    return parts.echo_state().replicas.is(node.replicas[0].index, asked);
  };
  for (const health_flag each :
       {health_flag::unreachable, health_flag::draining, health_flag::unresponsive, health_flag::suspected,
        health_flag::degraded, health_flag::outside_aperture})
    CHECK_FALSE(is(each));
  node.congested = true;
  CHECK(is(health_flag::unreachable));
  node.congested = false;
  CHECK_FALSE(is(health_flag::unreachable));
  node.link = link_state::dialing;
  CHECK(is(health_flag::unreachable));
  node.status = node_status::draining;
  CHECK(is(health_flag::draining));
  node.silent = true;
  CHECK(is(health_flag::unresponsive));
  node.suspected = true;
  CHECK(is(health_flag::suspected));
  node.degraded = true;
  CHECK(is(health_flag::degraded));
  node.replicas[0].in = node_state::replica::place::outside;
  CHECK(is(health_flag::outside_aperture));
}
