// Tests for how a node's state is mapped to the health flags of its replicas.
#include <doctest/doctest.h>

#include "components_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

}  // namespace

TEST_CASE("a replica's health flags follow the state of its node") {
  using balancing::health_flag;
  components_fixture parts;
  parts.connect_nodes(1);
  node_state& node = *parts.peers.find(node_number(1));
  const auto has_flag = [&](health_flag flag) {
    parts.services.update_health(node);
    return parts.echo_state().replicas.has_flag(node.replicas[0].index, flag);
  };
  for (const health_flag flag : {health_flag::unreachable, health_flag::draining, health_flag::unresponsive,
                                 health_flag::suspected, health_flag::outside_aperture})
    CHECK_FALSE(has_flag(flag));
  node.congested = true;
  CHECK(has_flag(health_flag::unreachable));
  node.congested = false;
  CHECK_FALSE(has_flag(health_flag::unreachable));
  node.link = link_state::dialing;
  CHECK(has_flag(health_flag::unreachable));
  node.status = node_status::draining;
  CHECK(has_flag(health_flag::draining));
  node.unresponsive = true;
  CHECK(has_flag(health_flag::unresponsive));
  node.suspected = true;
  CHECK(has_flag(health_flag::suspected));
  node.replicas[0].is_in_subset = false;
  CHECK(has_flag(health_flag::outside_aperture));
}
