// Times, errors, and what is expected of them.
#include <doctest/doctest.h>

#include "traffic/thresholds.hpp"

using namespace troupe;

TEST_CASE("a quantile is never too low, and at most 0.4% too high") {
  for (const duration unit : {1ns, 777ns, 1'000'003ns, 80'000'000'000ns}) {
    traffic::histogram times;
    for (int i = 1000; i > 0; --i) times.add(unit * i);
    for (const int rank : {1, 500, 990, 999}) {
      CHECK(times.quantile(rank / 1000.) >= unit * rank);
      CHECK(times.quantile(rank / 1000.) <= unit * rank * 1.004);
    }
    CHECK(times.quantile(1) == unit * 1000);
    CHECK(times.below(unit * 100) == 99);
  }
}

TEST_CASE("an expectation says how it was missed") {
  traffic::call_stats counted;
  const auto missed = [&](const char* text) { return traffic::parse_threshold(text).value()(counted, 1s); };
  CHECK(missed("errors=0") == "no call was counted, expected errors=0");
  counted.add(code::internal, 1us);
  CHECK(missed("p99=2ms") == "no call has succeeded, expected p99=2ms");
  for (int i = 0; i < 98; ++i) counted.add(code::ok, 1ms);
  counted.add(code::deadline_exceeded, 300ms);
  for (const auto* met : {"p90=2ms", "max=300ms", "errors=2", "errors=2%", "rate=98"})
    CHECK(missed(met).empty());
  CHECK(missed("p99.9=2ms") == "p99.9 is 300 ms, expected p99.9=2ms");
  CHECK(missed("errors=1.5%") == "2 of 100 calls have failed, expected errors=1.5%");
  CHECK(missed("rate=99") == "98 calls a second have succeeded, expected rate=99");
  for (const auto* none : {"", "p99", "p99=2", "p98=2ms", "errors=", "errors=-1", "errors=nan", "rate=5%"})
    CHECK_FALSE(traffic::parse_threshold(none));
}
