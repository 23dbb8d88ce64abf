#include "admission/sample_window.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using admission::sample_window;

TEST_CASE("a sample window needs eight samples for an estimate and ignores a single outlier") {
  sample_window window;
  time_point now{1000s};
  window.add(500ms, now += 500ms);
  for (int i = 0; i < 6; ++i) window.add(10ms, now += 10ms);
  CHECK(window.mean(now) == 0ms);
  CHECK(window.p90(now) == 0ms);
  window.add(10ms, now += 10ms);
  CHECK(window.mean(now) == 10ms);
  CHECK(window.p90(now) == 10ms);
}

TEST_CASE("a sample window bases its estimates on the most recent samples") {
  sample_window window;
  time_point now{1000s};
  for (int i = 0; i < 100; ++i) window.add(1s, now += 1s);
  for (int i = 1; i <= 64; ++i) window.add(i * 1ms, now += 1ms);
  CHECK(window.mean(now) == 32ms);
  CHECK(window.p90(now) == 57ms);
}

TEST_CASE("a sample window expires after an idle period but not during a long measurement") {
  sample_window window;
  time_point now{1000s};
  for (int i = 0; i < 8; ++i) window.add(30s, now += 30s);
  CHECK(window.mean(now) == 30s);
  CHECK(window.mean(now + 11s) == 0s);
  window.add(1ms, now += 11s);
  CHECK(window.mean(now) == 0s);
}
