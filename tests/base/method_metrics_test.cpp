// What is counted of calls, method by method.
#include "base/method_metrics.hpp"

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("calls are counted by method and code, and their times in buckets") {
  method_metrics it;
  it.of(1, "get").end(code::ok);
  it.of(1, "get").time(50us);
  it.of(1, "get").time(51us);
  it.of(2, "put").end(code::unavailable);
  it.of(1, "renamed").time(11s);
  REQUIRE(it.methods().size() == 2);
  const auto& get = it.methods()[0];
  CHECK(get.name == "get");
  CHECK(get.ended[0] == 1);
  CHECK(get.took.front() == 1);
  CHECK(get.took[1] == 1);
  CHECK(get.took.back() == 1);
  CHECK(get.total == 11s + 101us);
  CHECK(it.methods()[1].ended[static_cast<std::size_t>(code::unavailable)] == 1);
}

TEST_CASE("a time is in the first bucket whose bound it does not exceed") {
  for (std::size_t i = 0; i < method_totals::bounds.size(); ++i) {
    const duration bound = method_totals::bounds[i];
    method_totals it;
    it.time(bound / 2 + 1ns);
    it.time(bound);
    it.time(bound + 1ns);
    CHECK_MESSAGE(it.took[i] == 2, to_micros(bound));
    CHECK_MESSAGE(it.took[i + 1] == 1, to_micros(bound));
  }
  method_totals it;
  it.time(0ns);
  it.time(1h);
  CHECK(it.took.front() == 1);
  CHECK(it.took.back() == 1);
}

TEST_CASE("methods beyond the most that are told apart share one count") {
  method_metrics it;
  for (std::uint64_t method = 0; method < 1000; ++method) it.of(method).end(code::ok);
  REQUIRE(it.methods().size() == method_metrics::methods_max);
  CHECK(it.methods().back().ended[0] == 1000 - method_metrics::methods_max + 1);
}
