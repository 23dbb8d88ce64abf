// Tests for the constant-space streaming median estimator.
#include "base/running_median.hpp"

#include <doctest/doctest.h>

#include <troupe/base/random.hpp>

using namespace troupe;

TEST_CASE("the estimate tracks the median even if a third of the samples are outliers") {
  running_median median;
  CHECK(median.value() == 0);
  random_source random(1);
  for (int i = 0; i < 5000; ++i) median.add(random.below(3) == 0 ? 1000 : 1);
  CHECK(median.value() == doctest::Approx(1).epsilon(.5));
  for (int i = 0; i < 5000; ++i) median.add(random.exponential(10));
  CHECK(median.value() == doctest::Approx(6.9).epsilon(.5));
}

TEST_CASE("the estimate follows a twentyfold shift within two dozen samples") {
  running_median median;
  for (int i = 0; i < 1000; ++i) median.add(1);
  CHECK(median.value() == doctest::Approx(1));
  for (int i = 0; i < 24; ++i) median.add(20);
  CHECK(median.value() > 10);
  for (int i = 0; i < 24; ++i) median.add(1);
  CHECK(median.value() < 2);
}

TEST_CASE("the estimate recovers within 40 samples if the first sample is an outlier") {
  running_median median;
  median.add(2);
  for (int i = 0; i < 40; ++i) median.add(.001);
  CHECK(median.value() == doctest::Approx(.001));
}

TEST_CASE("the estimate stays positive if all samples are zero") {
  running_median median;
  for (int i = 0; i < 5; ++i) median.add(0);
  CHECK(median.value() > 0);
  CHECK(median.value() < 1e-6);
}
