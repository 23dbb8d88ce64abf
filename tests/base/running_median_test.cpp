// A median of a stream, in two numbers.
#include "base/running_median.hpp"

#include <doctest/doctest.h>

#include <troupe/base/random.hpp>

using namespace troupe;

TEST_CASE("it is the median, whatever a third of the samples are") {
  running_median it;
  CHECK(it.value() == 0);
  random_source random(1);
  for (int i = 0; i < 5000; ++i) it.add(random.below(3) == 0 ? 1000 : 1);
  CHECK(it.value() == doctest::Approx(1).epsilon(.5));
  for (int i = 0; i < 5000; ++i) it.add(random.exponential(10));
  CHECK(it.value() == doctest::Approx(6.9).epsilon(.5));
}

TEST_CASE("what has become twenty times as much is followed within two dozen samples") {
  running_median it;
  for (int i = 0; i < 1000; ++i) it.add(1);
  CHECK(it.value() == doctest::Approx(1));
  for (int i = 0; i < 24; ++i) it.add(20);
  CHECK(it.value() > 10);
  for (int i = 0; i < 24; ++i) it.add(1);
  CHECK(it.value() < 2);
}

TEST_CASE("where the first sample was the outlier, a few dozen others outweigh it") {
  running_median it;
  it.add(2);
  for (int i = 0; i < 40; ++i) it.add(.001);
  CHECK(it.value() == doctest::Approx(.001));
}

TEST_CASE("nothing at all is the least that it knows") {
  running_median it;
  for (int i = 0; i < 5; ++i) it.add(0);
  CHECK(it.value() > 0);
  CHECK(it.value() < 1e-6);
}
