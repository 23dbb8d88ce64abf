// Tests for the validation and the presets of the membership options.
#include "membership/swim/options.hpp"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("the default options are valid and out-of-range options are rejected by name") {
  CHECK(options{}.validate());
  CHECK(options::local().validate());
  options invalid;
  invalid.max_probe_timeout = 900ms;
  REQUIRE_FALSE(invalid.validate());
  CHECK(invalid.validate().error().message.find("max_probe_timeout is 900 ms") != std::string::npos);
  for (const auto invalidate : std::vector<void (*)(options&)>{
           [](options& o) { o.probe_interval = 1ms; }, [](options& o) { o.min_probe_timeout = 600ms; },
           [](options& o) { o.indirect_probes = 17; }, [](options& o) { o.suspicion_multiplier = 0; },
           [](options& o) { o.suspicion_max_timeout_multiplier = 0; },
           [](options& o) { o.gossip_interval = 0ms; }, [](options& o) { o.gossip_fanout = 0; },
           [](options& o) { o.retransmit_multiplier = 0; }, [](options& o) { o.max_packet_bytes = 100; },
           [](options& o) { o.max_packet_bytes = 2049; }, [](options& o) { o.push_pull_interval = 0s; },
           [](options& o) { o.join_retry_interval = 0s; }, [](options& o) { o.leave_fanout = 0; },
           [](options& o) { o.max_members = 1; }, [](options& o) { o.max_tombstones = 1; },
           [](options& o) { o.max_registration_bytes = 1; }, [](options& o) { o.reconnect_timeout = 0s; },
           [](options& o) { o.max_local_health_multiplier = -1; }}) {
    options config;
    invalidate(config);
    CHECK_FALSE(config.validate());
  }
}

TEST_CASE("the swim preset disables the Lifeguard extensions and all presets are valid") {
  swim_fixture env(options::swim());
  env.add_peers(9);
  const auto unresponsive = env.next_probe().target.node.value;
  env.run(1500ms, no_responses);
  CHECK(env.node.local_health() == 0);
  CHECK(env.out.tcp_pings.empty());
  CHECK(env.state_of(unresponsive) == state::suspect);
  env.run(4s, no_responses);
  CHECK(env.state_of(unresponsive) == state::dead);
  CHECK(suspicion_bounds_for(options::swim(), 100).confirmations == 0);
  CHECK(suspicion_bounds_for(options::swim(), 100).min_timeout == 8s);
  CHECK(suspicion_bounds_for(options::memberlist(), 100).max_timeout == 48s);
  for (const auto& preset : {options{}, options::local(), options::swim(), options::memberlist()})
    CHECK(preset.validate());
}
