// Troupe's built-in metrics. A component counts in plain members, and declares each of them once, as a row of
// a table:
//
//   using enum metric_kind;
//   add_metrics(metrics, {{"service", report.name}},
//               {{gauge, "server_streams", report.streams, "Open streams"},
//                {counter, "server_restarts", report.restarts, "Restarts of the service after a crash"}});
//
// The merging of event loops, the Prometheus exporter and the admin service work on the resulting
// `metric_set`, and know no single metric. Names and units follow
// https://prometheus.io/docs/practices/naming.
//
// Source: the metric groups of Seastar.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <troupe/time.hpp>

namespace troupe {

enum class metric_kind : std::uint8_t {
  counter,
  gauge,
  max_gauge,  // a gauge whose value for the node is the highest value of any event loop, instead of the sum
  histogram,
};

/// Merges the values that two event loops or two instances report for one metric.
template <class Number>
Number merge_values(metric_kind kind, Number first, Number second) {
  return kind == metric_kind::max_gauge ? std::max(first, second) : first + second;
}

/// The declaration of a metric, and its value for one combination of labels.
struct metric {
  /// `measured` is a number, a `duration` or a `duration_histogram`. The name and the help text must be
  /// literals.
  template <class Value>
  metric(metric_kind value_kind, std::string_view metric_name, const Value& measured,
         std::string_view help_text, std::string detail_text = {})
      : kind(value_kind), name(metric_name), help(help_text), detail(std::move(detail_text)) {
    if constexpr (std::is_arithmetic_v<Value>) {
      value = static_cast<double>(measured);
    } else if constexpr (std::is_same_v<Value, duration>) {
      value = to_seconds(measured);
    } else {
      value = std::chrono::duration<double>(measured.total_duration).count();
      bucket_bounds = Value::bucket_bounds;
      bucket_counts.assign(measured.bucket_counts.begin(), measured.bucket_counts.end());
    }
  }

  metric_kind kind;
  std::string_view name;  // without Prometheus's prefix "troupe_", and without a counter's suffix "_total"
  std::string_view help;
  std::string detail;  // an explanation of the value, which only the admin service reports
  double value = 0;    // Durations are in seconds. The value of a histogram is its sum.
  std::span<const duration> bucket_bounds;
  std::vector<std::uint64_t> bucket_counts;  // not cumulative; has one more element than `bucket_bounds`
};

using metric_list = std::vector<metric>;
/// Pairs of a label's name, which must be a literal, and its value.
using label_list = std::vector<std::pair<std::string_view, std::string>>;
/// The series of each metric, by the metric's name and then by their labels. Every metric has a series.
using metric_set = std::map<std::string_view, std::map<label_list, metric>>;

/// Adds a series with `labels` for each of `rows`. If `metrics` has that series already, merges the two.
void add_metrics(metric_set& metrics, const label_list& labels, const metric_list& rows);

}  // namespace troupe
