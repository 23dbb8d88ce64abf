// Tests for the round-trip time estimator that determines the probe timeout.
#include "membership/swim/round_trip.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("the probe timeout follows the round-trip time within its minimum and maximum") {
  round_trip rtt;
  CHECK(rtt.timeout(50ms, 500ms) == 500ms);
  rtt.observe(40ms);
  CHECK(rtt.smoothed() == 40ms);
  CHECK(rtt.timeout(50ms, 500ms) == 120ms);
  for (int i = 0; i < 100; ++i) rtt.observe(1ms);
  CHECK(rtt.timeout(50ms, 500ms) == 50ms);
  for (int i = 0; i < 100; ++i) rtt.observe(2s);
  CHECK(rtt.timeout(50ms, 500ms) == 500ms);
}
