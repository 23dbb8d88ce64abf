// Tests for the per-method call counters and latency histograms.
#include "base/method_metrics.hpp"

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("each method has a counter per status code and a latency histogram") {
  method_metrics metrics;
  metrics.totals_for(1, "get").record_status(code::ok);
  metrics.totals_for(1, "get").record_duration(50us);
  metrics.totals_for(1, "get").record_duration(51us);
  metrics.totals_for(2, "put").record_status(code::unavailable);
  metrics.totals_for(1, "renamed").record_duration(11s);
  REQUIRE(metrics.methods().size() == 2);
  const auto& get = metrics.methods()[0];
  CHECK(get.name == "get");
  CHECK(get.counts_by_code[0] == 1);
  CHECK(get.bucket_counts.front() == 1);
  CHECK(get.bucket_counts[1] == 1);
  CHECK(get.bucket_counts.back() == 1);
  CHECK(get.total_duration == 11s + 101us);
  CHECK(metrics.methods()[1].counts_by_code[static_cast<std::size_t>(code::unavailable)] == 1);
}

TEST_CASE("a latency is counted in the first bucket whose upper bound it does not exceed") {
  for (std::size_t i = 0; i < method_totals::bucket_bounds.size(); ++i) {
    const duration bound = method_totals::bucket_bounds[i];
    method_totals bucket_totals;
    bucket_totals.record_duration(bound / 2 + 1ns);
    bucket_totals.record_duration(bound);
    bucket_totals.record_duration(bound + 1ns);
    CHECK_MESSAGE(bucket_totals.bucket_counts[i] == 2, to_micros(bound));
    CHECK_MESSAGE(bucket_totals.bucket_counts[i + 1] == 1, to_micros(bound));
  }
  method_totals totals;
  totals.record_duration(0ns);
  totals.record_duration(1h);
  CHECK(totals.bucket_counts.front() == 1);
  CHECK(totals.bucket_counts.back() == 1);
}

TEST_CASE("methods beyond the limit share one overflow entry") {
  method_metrics metrics;
  for (std::uint64_t method = 0; method < 1000; ++method) metrics.totals_for(method).record_status(code::ok);
  REQUIRE(metrics.methods().size() == method_metrics::max_methods);
  CHECK(metrics.methods().back().counts_by_code[0] == 1000 - method_metrics::max_methods + 1);
}
