#include "monitoring/metrics.hpp"

#include <limits>
#include <string>
#include <vector>

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <troupe/metrics.hpp>

namespace troupe {

namespace {

using metrics::metric_type;

/// Converts a built-in metric to the form in which the registry reports custom metrics.
metrics::metric_snapshot to_snapshot(const std::map<label_list, metric>& all_series) {
  const auto& [first_labels, first] = *all_series.begin();
  const auto type = first.kind == metric_kind::counter     ? metric_type::counter
                    : first.kind == metric_kind::histogram ? metric_type::histogram
                                                           : metric_type::gauge;
  const auto name = "troupe_" + std::string(first.name) + (type == metric_type::counter ? "_total" : "");
  metrics::metric_snapshot snapshot{{name, std::string(first.help), type}};
  for (const auto& label : first_labels) snapshot.definition.labels.emplace_back(label.first);
  for (const auto bound : first.bucket_bounds) snapshot.definition.buckets.push_back(to_seconds(bound));
  for (const auto& [labels, series] : all_series) {
    snapshot.series.push_back({{}, series.value, series.bucket_counts});
    for (const auto& label : labels) snapshot.series.back().label_values.push_back(label.second);
  }
  return snapshot;
}

prometheus::MetricFamily to_family(const metrics::metric_snapshot& snapshot) {
  const auto& [name, help, type, labels, bounds] = snapshot.definition;
  prometheus::MetricFamily family{name, help,
                                  type == metric_type::counter ? prometheus::MetricType::Counter
                                  : type == metric_type::gauge ? prometheus::MetricType::Gauge
                                                               : prometheus::MetricType::Histogram};
  for (const auto& series : snapshot.series) {
    auto& output = family.metric.emplace_back();
    for (std::size_t i = 0; i < labels.size(); ++i)
      output.label.push_back({labels[i], series.label_values[i]});
    // The serializer reads only the member for the family's type.
    output.counter.value = output.gauge.value = output.histogram.sample_sum = series.value;
    for (std::size_t i = 0; i < series.bucket_counts.size(); ++i) {
      output.histogram.sample_count += series.bucket_counts[i];
      output.histogram.bucket.push_back(
          {output.histogram.sample_count,
           i < bounds.size() ? bounds[i] : std::numeric_limits<double>::infinity()});
    }
  }
  return family;
}

}  // namespace

std::string render_metrics(const node_snapshot& snapshot, const managed_node& node) {
  std::vector<prometheus::MetricFamily> families;
  for (const auto& [name, series] : build_metrics(snapshot, node))
    families.push_back(to_family(to_snapshot(series)));
  for (const auto& custom : node.telemetry.registry.snapshot())
    if (!custom.series.empty()) families.push_back(to_family(custom));
  return prometheus::TextSerializer().Serialize(families);
}

}  // namespace troupe
