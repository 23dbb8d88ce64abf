// Tests for `latency_histogram`, a histogram with exponential decay.
#include "balancing/stats/latency_histogram.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::balancing;

TEST_CASE("the latency histogram estimates quantiles of recent samples") {
  latency_histogram histogram;
  time_point now{500s};
  SUBCASE("an empty histogram returns zero") { CHECK(histogram.quantile(.5) == 0s); }
  SUBCASE("quantiles are accurate to within 25% from microseconds to seconds") {
    for (duration scale : {duration{10us}, duration{1ms}, duration{100ms}, duration{10s}}) {
      latency_histogram scaled;
      for (int i = 1; i <= 1000; ++i) scaled.record(scale * i / 1000, now);
      for (double q : {.5, .9, .99}) {
        const double ratio = to_seconds(scaled.quantile(q)) / (to_seconds(scale) * q);
        CHECK(ratio > .75);
        CHECK(ratio < 1.25);
      }
    }
  }
  SUBCASE("samples decay with a half-life of ten seconds") {
    for (int i = 0; i < 100; ++i) histogram.record(1s, now);
    histogram.decay(now + 20s);
    CHECK(histogram.count() == doctest::Approx(25).epsilon(.01));
    for (int i = 0; i < 75; ++i) histogram.record(1ms, now + 20s);
    CHECK(histogram.quantile(.5) < 2ms);
  }
  SUBCASE("negative and extreme samples are accepted") {
    for (duration extreme : {duration::min(), duration{-5s}, duration{0}, duration{1}, duration::max()})
      histogram.record(extreme, now);
    CHECK(histogram.count() == 5);
    CHECK(histogram.quantile(1) > 60s);
    CHECK(histogram.quantile(0) >= 0s);
  }
}
