// When a stream is asked for again.
#include <doctest/doctest.h>

#include "router/core/stream_resume_backoff.hpp"

using namespace troupe;
using router::stream_resume_backoff;

TEST_CASE("a lost stream goes on at once, then later, and is given up where nothing comes of it") {
  stream_resume_backoff pace;
  const time_point now{1h};
  CHECK(pace.lost(now) == duration{0});
  CHECK(pace.lost(now) == 100ms);
  CHECK(pace.lost(now) == 200ms);
  CHECK(pace.lost(now) == 400ms);
  CHECK_FALSE(pace.lost(now));
}

TEST_CASE("an item, or a long time, is forgiveness") {
  stream_resume_backoff pace;
  const time_point now{1h};
  for (int i = 0; i < 20; ++i) {
    CHECK(pace.lost(now) == duration{0});
    pace.progressed();
  }
  for (int i = 0; i < 20; ++i) CHECK(pace.lost(now + i * 11s) == duration{0});
}
