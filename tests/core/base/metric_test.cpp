// Tests for merging the metrics of several event loops.
#include "base/metric.hpp"

#include <doctest/doctest.h>

#include "base/method_metrics.hpp"

using namespace troupe;

TEST_CASE("series with the same name and labels are merged according to their kind") {
  using enum metric_kind;
  const label_list cart{{"service", "shop.Cart"}}, payment{{"service", "shop.Payment"}};
  method_totals latency;
  latency.record_duration(2s);
  metric_set metrics;
  for (const int loop : {1, 3, 2})
    add_metrics(metrics, cart,
                {{counter, "rejected", loop, "", loop == 3 ? "the queue is full" : ""},
                 {gauge, "streams", loop, ""},
                 {max_gauge, "delay_seconds", duration(loop * 1s), ""},
                 {histogram, "latency_seconds", latency, ""}});
  add_metrics(metrics, payment, {{counter, "rejected", 10, ""}});

  CHECK(metrics["rejected"].at(cart).value == 6);
  CHECK(metrics["rejected"].at(cart).detail == "the queue is full");
  CHECK(metrics["rejected"].at(payment).value == 10);
  CHECK(metrics["streams"].at(cart).value == 6);
  CHECK(metrics["delay_seconds"].at(cart).value == 3);
  const auto& merged = metrics["latency_seconds"].at(cart);
  CHECK(merged.value == 6);
  CHECK(merged.bucket_bounds[14] == 2500ms);
  CHECK(merged.bucket_counts[14] == 3);
}
