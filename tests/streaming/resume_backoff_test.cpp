// When a stream is asked for again.
#include "streaming/resume_backoff.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using streaming::resume_backoff;

TEST_CASE("a lost stream goes on at once, then later, and is given up where nothing comes of it") {
  resume_backoff backoff;
  const time_point now{1h};
  CHECK(backoff.lost(now) == duration{0});
  CHECK(backoff.lost(now) == 100ms);
  CHECK(backoff.lost(now) == 200ms);
  CHECK(backoff.lost(now) == 400ms);
  CHECK_FALSE(backoff.lost(now));
}

TEST_CASE("an item, or a long time, is forgiveness") {
  resume_backoff backoff;
  const time_point now{1h};
  for (int i = 0; i < 20; ++i) {
    CHECK(backoff.lost(now) == duration{0});
    backoff.progressed();
  }
  for (int i = 0; i < 20; ++i) CHECK(backoff.lost(now + i * 11s) == duration{0});
}
