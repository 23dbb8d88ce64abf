#include "base/metric.hpp"

#include <cstddef>

namespace troupe {

void add_metrics(metric_set& metrics, const label_list& labels, const metric_list& rows) {
  for (const auto& row : rows) {
    const auto [position, is_new] = metrics[row.name].try_emplace(labels, row);
    if (is_new) continue;
    auto& total = position->second;
    total.value = merge_values(row.kind, total.value, row.value);
    for (std::size_t i = 0; i < total.bucket_counts.size(); ++i)
      total.bucket_counts[i] += row.bucket_counts[i];
    if (total.detail.empty()) total.detail = row.detail;
  }
}

}  // namespace troupe
