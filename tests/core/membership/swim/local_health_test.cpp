// Tests for the local health multiplier (from the Lifeguard extensions to SWIM), which lengthens a node's
// probe timeouts if the node itself appears to be slow.
#include "membership/swim/local_health.hpp"

#include <doctest/doctest.h>

#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("the health score stays within its range and determines the timeout multiplier") {
  local_health health(8);
  CHECK(health.value() == 0);
  CHECK(health.multiplier() == 1);
  health.adjust(-1);
  CHECK(health.value() == 0);
  health.adjust(3);
  CHECK(health.multiplier() == 4);
  CHECK(health.wire_value() == 3);
  health.adjust(100);
  CHECK(health.value() == 8);
  health.reset();
  CHECK(health.value() == 0);
  local_health disabled(0);
  disabled.adjust(5);
  CHECK(disabled.value() == 0);
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("missed nacks raise the health score and successful probes lower it") {
  swim_fixture env;
  env.add_peers(6);
  const auto probe = env.next_probe();
  const auto never_responds = [](std::uint64_t) { return false; };
  env.run(600ms, never_responds);
  const auto requests = env.take_actions();
  int nacks = 0;
  for (const auto& outgoing : requests.packets) {
    if (outgoing.payload.kind != packet_kind::ping_request || ++nacks > 2) continue;
    auto nack = env.make_packet(outgoing.destination.address[15], packet_kind::nack);
    nack.sequence = outgoing.payload.sequence;
    nack.target = outgoing.payload.target;
    env.receive(nack);
    env.receive(nack);
  }
  env.run(500ms, never_responds);
  // Three peers were asked to probe indirectly. One of them sent no nack, which suggests that this node is
  // slow, so its local health score worsens by one.
  CHECK(env.node.local_health() == 1);
  CHECK(env.state_of(probe.target.node.value) == state::suspect);
  env.run(60s, never_responds);
  CHECK(env.node.local_health() > 3);
  env.sync_from(2, {make_update(2, state::alive, 1), make_update(3, state::alive, 1)});
  env.run(60s);
  CHECK(env.node.local_health() == 0);
}
