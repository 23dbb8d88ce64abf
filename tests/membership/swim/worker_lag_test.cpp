// Tests for `worker_lag`, which converts the queueing delay of a node's workers into a severity level from 0
// to 3, with hysteresis.
#include "membership/swim/worker_lag.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("the lag level rises immediately and falls only after a period of short delays") {
  worker_lag lag;
  auto now = time_point(1000s);
  CHECK(lag.record(200ms, now) == 0);
  CHECK(lag.record(300ms, now += 500ms) == 1);
  CHECK(lag.record(6s, now += 500ms) == 3);
  CHECK(lag.current_level() == 3);
  SUBCASE("the level stays if delays keep coming close to its threshold") {
    for (int i = 0; i < 100; ++i) CHECK(lag.record(i % 5 == 0 ? 3s : 0s, now += 500ms) == 3);
  }
  SUBCASE("the level falls directly to the one for the current delay") {
    for (int i = 0; i < 6; ++i) CHECK(lag.record(1200ms, now += 499ms) == 3);
    CHECK(lag.record(1200ms, now += 499ms) == 2);
    for (int i = 0; i < 6; ++i) CHECK(lag.record(0s, now += 499ms) == 2);
    CHECK(lag.record(0s, now += 499ms) == 0);
  }
}
