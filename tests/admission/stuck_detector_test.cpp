// When a service instance counts as stuck, in virtual time.
#include "admission/stuck_detector.hpp"

#include <doctest/doctest.h>

using namespace troupe;

namespace {

struct sampled_instance {
  /// Takes a sample after `delay`, and returns whether the instance is stuck with a threshold of 5 s.
  bool sample(bool has_work, duration delay = admission::stuck_detector::interval) {
    detector.observe(steps, has_work, now += delay);
    return detector.is_stuck(5s);
  }

  admission::stuck_detector detector;
  std::uint64_t steps = 0;
  time_point now{1h};
};

}  // namespace

TEST_CASE_FIXTURE(sampled_instance,
                  "an instance without progress is stuck after the threshold, until its next step") {
  for (int second = 0; second < 5; ++second) CHECK_FALSE(sample(true));
  CHECK(sample(true));
  CHECK(sample(true));
  ++steps;
  CHECK_FALSE(sample(true));
  CHECK_FALSE(sample(true));
}

TEST_CASE_FIXTURE(sampled_instance, "an instance that always has work but finishes steps is not stuck") {
  for (int second = 0; second < 100; ++second) {
    if (second % 4 == 0) ++steps;
    CHECK_FALSE(sample(true));
  }
}

TEST_CASE_FIXTURE(sampled_instance, "time without work does not count towards being stuck") {
  for (int second = 0; second < 100; ++second) CHECK_FALSE(sample(false));
  for (int second = 0; second < 5; ++second) CHECK_FALSE(sample(true));
}

TEST_CASE_FIXTURE(sampled_instance, "a pause of the whole process does not make an instance stuck") {
  CHECK_FALSE(sample(true));
  CHECK_FALSE(sample(true, 10min));
}
