// Tests the latency histogram and the pass/fail thresholds of a load test.
#include <doctest/doctest.h>

#include "load/thresholds.hpp"

using namespace troupe;

TEST_CASE("a quantile is never underestimated and is at most 0.4% too high") {
  for (const duration unit : {1ns, 777ns, 1'000'003ns, 80'000'000'000ns}) {
    load::histogram latencies;
    for (int i = 1000; i > 0; --i) latencies.add(unit * i);
    for (const int rank : {1, 500, 990, 999}) {
      CHECK(latencies.quantile(rank / 1000.) >= unit * rank);
      CHECK(latencies.quantile(rank / 1000.) <= unit * rank * 1.004);
    }
    CHECK(latencies.quantile(1) == unit * 1000);
    CHECK(latencies.count_below(unit * 100) == 99);
  }
}

TEST_CASE("a violated threshold reports the measured and the expected value") {
  load::call_stats stats;
  const auto violation = [&](const char* text) { return traffic::parse_threshold(text).value()(stats, 1s); };
  CHECK(violation("errors=0") == "no calls were measured, expected errors=0");
  stats.add(code::internal, 1us);
  CHECK(violation("p99=2ms") == "no call succeeded, expected p99=2ms");
  for (int i = 0; i < 98; ++i) stats.add(code::ok, 1ms);
  stats.add(code::deadline_exceeded, 300ms);
  for (const auto* satisfied : {"p90=2ms", "max=300ms", "errors=2", "errors=2%", "rate=98"})
    CHECK(violation(satisfied).empty());
  CHECK(violation("p99.9=2ms") == "p99.9 is 300 ms, expected p99.9=2ms");
  CHECK(violation("errors=1.5%") == "2 of 100 calls failed, expected errors=1.5%");
  CHECK(violation("rate=99") == "98 calls per second succeeded, expected rate=99");
  for (const auto* invalid : {"", "p99", "p99=2", "p98=2ms", "errors=", "errors=-1", "errors=nan", "rate=5%"})
    CHECK_FALSE(traffic::parse_threshold(invalid));
}
