// How many suspicions one accuser may raise.
#include "membership/swim/suspicion_rate_limiter.hpp"

#include <vector>

#include <doctest/doctest.h>

#include "core_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("each accuser has a number of its own, anew in each window") {
  suspicion_rate_limiter limit(2, 1s);
  const time_point began{};
  CHECK(limit.admit({1}, began));
  CHECK(limit.admit({1}, began));
  CHECK_FALSE(limit.admit({1}, began + 999ms));
  CHECK(limit.admit({2}, began));
  CHECK(limit.admit({1}, began + 1s));
}

// --- In a core ------------------------------------------------------------------------------------------

TEST_CASE("one accuser raises only so many suspicions in a period") {
  core_fixture s;
  s.meet(30);
  std::vector<update> all;
  for (std::uint64_t peer = 5; peer <= 24; ++peer) all.push_back(accused(peer, state::suspect, 3));
  s.gossip(3, all);
  CHECK(s.node.counted().suspicions_rate_limited == 12);
  CHECK(s.seen(12) == state::suspect);
  CHECK(s.seen(13) == state::alive);
  s.gossip(4, {accused(13, state::suspect, 4)});
  CHECK(s.seen(13) == state::suspect);
  s.run(1100ms);
  s.gossip(3, {accused(14, state::suspect, 3)});
  CHECK(s.seen(14) == state::suspect);
  suspicion_rate_limiter none(0, 1s);
  for (int i = 0; i < 1000; ++i) CHECK(none.admit({1}, time_point{}));
}
