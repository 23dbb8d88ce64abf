// Tests for the rate limit on the suspicions that a node accepts from any one member.
#include "membership/swim/suspicion_rate_limiter.hpp"

#include <vector>

#include <doctest/doctest.h>

#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("each reporter has its own limit that resets in every window") {
  suspicion_rate_limiter limiter(2, 1s);
  const time_point window_start{};
  CHECK(limiter.admit({1}, window_start));
  CHECK(limiter.admit({1}, window_start));
  CHECK_FALSE(limiter.admit({1}, window_start + 999ms));
  CHECK(limiter.admit({2}, window_start));
  CHECK(limiter.admit({1}, window_start + 1s));
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("suspicions from one reporter beyond its limit per protocol period are dropped") {
  swim_fixture env;
  env.add_peers(30);
  std::vector<update> reports;
  for (std::uint64_t peer = 5; peer <= 24; ++peer) reports.push_back(make_report(peer, state::suspect, 3));
  env.gossip(3, reports);
  CHECK(env.node.stats().suspicions_rate_limited == 12);
  CHECK(env.state_of(12) == state::suspect);
  CHECK(env.state_of(13) == state::alive);
  env.gossip(4, {make_report(13, state::suspect, 4)});
  CHECK(env.state_of(13) == state::suspect);
  env.run(1100ms);
  env.gossip(3, {make_report(14, state::suspect, 3)});
  CHECK(env.state_of(14) == state::suspect);
}
