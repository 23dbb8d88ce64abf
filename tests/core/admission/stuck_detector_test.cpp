// Tests for `stuck_detector`, which finds service instances that have work but make no progress.
#include "admission/stuck_detector.hpp"

#include <doctest/doctest.h>

using namespace troupe;

namespace {

struct detector_fixture {
  /// Advances the time by `delay` and lets the detector observe the service instance. Returns true if the
  /// instance has been stuck for at least 5 s.
  bool sample(bool has_work, duration delay = admission::stuck_detector::interval) {
    detector.observe(steps, has_work, now += delay);
    return detector.is_stuck(5s);
  }

  admission::stuck_detector detector;
  std::uint64_t steps = 0;
  time_point now{1h};
};

}  // namespace

TEST_CASE_FIXTURE(
    detector_fixture,
    "an instance that makes no progress counts as stuck from the threshold until its next step") {
  for (int second = 0; second < 5; ++second) CHECK_FALSE(sample(true));
  CHECK(sample(true));
  CHECK(sample(true));
  ++steps;
  CHECK_FALSE(sample(true));
  CHECK_FALSE(sample(true));
}

TEST_CASE_FIXTURE(detector_fixture, "a busy instance that completes steps is not stuck") {
  for (int second = 0; second < 100; ++second) {
    if (second % 4 == 0) ++steps;
    CHECK_FALSE(sample(true));
  }
}

TEST_CASE_FIXTURE(detector_fixture, "idle time does not count toward the stuck threshold") {
  for (int second = 0; second < 100; ++second) CHECK_FALSE(sample(false));
  for (int second = 0; second < 5; ++second) CHECK_FALSE(sample(true));
}

TEST_CASE_FIXTURE(detector_fixture, "a pause of the whole process does not mark an instance as stuck") {
  CHECK_FALSE(sample(true));
  CHECK_FALSE(sample(true, 10min));
}
