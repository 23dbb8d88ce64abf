// Tests the exponential backoff between attempts to resume a stream.
#include <doctest/doctest.h>

#include "wire/streaming/resumption_policy.hpp"

using namespace troupe;
using streaming::resume_backoff;

TEST_CASE("a lost stream is resumed immediately and then with backoff until the attempts run out") {
  resume_backoff backoff;
  const time_point now{1h};
  CHECK(backoff.on_lost(now) == duration{0});
  CHECK(backoff.on_lost(now) == 100ms);
  CHECK(backoff.on_lost(now) == 200ms);
  CHECK(backoff.on_lost(now) == 400ms);
  CHECK_FALSE(backoff.on_lost(now));
}

TEST_CASE("the backoff resets after an item or after a long time without a loss") {
  resume_backoff backoff;
  const time_point now{1h};
  for (int i = 0; i < 20; ++i) {
    CHECK(backoff.on_lost(now) == duration{0});
    backoff.on_progress();
  }
  for (int i = 0; i < 20; ++i) CHECK(backoff.on_lost(now + i * 11s) == duration{0});
}
