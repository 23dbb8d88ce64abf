#include <algorithm>
#include <atomic>
#include <cmath>
#include <functional>
#include <map>
#include <mutex>
#include <numeric>
#include <stdexcept>
#include <utility>

#include <troupe/detail/logger.hpp>
#include <troupe/metrics.hpp>

#include "api/metric_validation.hpp"
#include "base/method_metrics.hpp"
#include "base/utf8.hpp"

namespace troupe::metrics {

// --- Series --------------------------------------------------------------------------------------------

struct series_state {
  explicit series_state(std::vector<double> upper_bounds)
      : bounds(std::move(upper_bounds)), bucket_counts(bounds.empty() ? 0 : bounds.size() + 1) {}

  std::atomic<double> value{0};  // for a histogram, the sum
  const std::vector<double> bounds;
  std::vector<std::atomic<std::uint64_t>> bucket_counts;
};

void counter::increment(double amount) const {
  if (amount > 0 && std::isfinite(amount)) series_->value.fetch_add(amount, std::memory_order_relaxed);
}

void gauge::set(double value) const { series_->value.store(value, std::memory_order_relaxed); }

void gauge::increment(double amount) const { series_->value.fetch_add(amount, std::memory_order_relaxed); }

void histogram::observe(double value) const {
  if (!std::isfinite(value)) return;
  const auto& bounds = series_->bounds;
  const auto bucket = std::lower_bound(bounds.begin(), bounds.end(), value) - bounds.begin();
  series_->bucket_counts[static_cast<std::size_t>(bucket)].fetch_add(1, std::memory_order_relaxed);
  series_->value.fetch_add(value, std::memory_order_relaxed);
}

std::vector<double> latency_buckets() {
  std::vector<double> bounds;
  for (const auto bound : method_totals::bucket_bounds) bounds.push_back(to_seconds(bound));
  return bounds;
}

// --- Metrics -------------------------------------------------------------------------------------------

class metric_state {
 public:
  metric_state(metric_definition metric, std::weak_ptr<spdlog::logger> log)
      : definition(std::move(metric)), log_(std::move(log)) {}

  std::shared_ptr<series_state> find_or_add(std::span<const std::string_view> label_values) {
    const std::lock_guard lock(mutex_);
    // Sanitizing rarely changes a value, so this lookup usually succeeds, and nothing is allocated.
    if (const auto found = series_.find(label_values); found != series_.end()) return found->second;
    std::vector<std::string> key;
    for (const auto value : label_values) key.push_back(to_printable_utf8(value, max_label_value_bytes));
    if (series_.size() >= max_series && !series_.contains(key)) {
      warn_about_overflow();
      key.assign(key.size(), std::string(overflow_label_value));
    }
    if (const auto found = series_.find(key); found != series_.end()) return found->second;
    return series_.emplace(std::move(key), std::make_shared<series_state>(definition.buckets)).first->second;
  }

  metric_snapshot snapshot() const {
    metric_snapshot metric{definition, {}};
    const std::lock_guard lock(mutex_);
    for (const auto& [label_values, series] : series_)
      metric.series.push_back(
          {label_values, series->value.load(), {series->bucket_counts.begin(), series->bucket_counts.end()}});
    return metric;
  }

  const metric_definition definition;

 private:
  /// Orders lists of `std::string` and of `std::string_view`.
  struct label_order {
    using is_transparent = void;
    bool operator()(const auto& left, const auto& right) const {
      return std::lexicographical_compare(left.begin(), left.end(), right.begin(), right.end());
    }
  };

  void warn_about_overflow() {
    if (const auto log = std::exchange(log_, {}).lock())
      log->warn(
          "the metric {} has reached the limit of {} series, so further label values are recorded as '{}'; "
          "do not use ids or other unbounded values as labels",
          definition.name, max_series, overflow_label_value);
  }

  mutable std::mutex mutex_;
  std::weak_ptr<spdlog::logger> log_;  // empty after the first warning
  std::map<std::vector<std::string>, std::shared_ptr<series_state>, label_order> series_;
};

std::shared_ptr<series_state> series_of(metric_state& metric,
                                        std::span<const std::string_view> label_values) {
  if (const auto expected = metric.definition.labels.size(); label_values.size() != expected)
    throw std::invalid_argument("the metric '" + metric.definition.name +
                                "' needs one value for each label: expected " + std::to_string(expected) +
                                ", but with() received " + std::to_string(label_values.size()));
  return metric.find_or_add(label_values);
}

// --- The registry --------------------------------------------------------------------------------------

struct registry_state {
  std::weak_ptr<spdlog::logger> log;
  std::mutex mutex;
  std::map<std::string, std::shared_ptr<metric_state>, std::less<>> by_name;
};

registry::registry() : state_(std::make_shared<registry_state>()) {}

registry::registry(std::weak_ptr<spdlog::logger> log) : registry() { state_->log = std::move(log); }

std::shared_ptr<metric_state> registry::find_or_add(metric_definition definition) const {
  const auto require = [&definition](const result<void>& status) {
    if (!status)
      throw std::invalid_argument("cannot register the metric '" + definition.name +
                                  "': " + status.error().message);
  };
  const std::lock_guard lock(state_->mutex);
  auto& by_name = state_->by_name;
  if (const auto found = by_name.find(definition.name); found != by_name.end()) {
    require(check_compatible(definition, found->second->definition));
    return found->second;
  }
  require(validate(definition));
  for (const auto& entry : by_name) require(check_compatible(definition, entry.second->definition));
  if (by_name.size() >= max_metrics)
    require(error{code::resource_exhausted, "the registry already has " + std::to_string(max_metrics) +
                                                " metrics; use labels instead of generating names"});
  const auto metric = std::make_shared<metric_state>(std::move(definition), state_->log);
  return by_name.emplace(metric->definition.name, metric).first->second;
}

counter registry::counter(std::string name, std::string help) const {
  return counter_family(std::move(name), std::move(help), {}).with();
}

gauge registry::gauge(std::string name, std::string help) const {
  return gauge_family(std::move(name), std::move(help), {}).with();
}

histogram registry::histogram(std::string name, std::string help, std::vector<double> buckets) const {
  return histogram_family(std::move(name), std::move(help), {}, std::move(buckets)).with();
}

family<counter> registry::counter_family(std::string name, std::string help,
                                         std::vector<std::string> labels) const {
  return family<metrics::counter>(
      find_or_add({std::move(name), std::move(help), metric_type::counter, std::move(labels), {}}));
}

family<gauge> registry::gauge_family(std::string name, std::string help,
                                     std::vector<std::string> labels) const {
  return family<metrics::gauge>(
      find_or_add({std::move(name), std::move(help), metric_type::gauge, std::move(labels), {}}));
}

family<histogram> registry::histogram_family(std::string name, std::string help,
                                             std::vector<std::string> labels,
                                             std::vector<double> buckets) const {
  return family<metrics::histogram>(find_or_add(
      {std::move(name), std::move(help), metric_type::histogram, std::move(labels), std::move(buckets)}));
}

std::optional<double> registry::value(std::string_view name,
                                      const std::vector<std::string>& label_values) const {
  const std::lock_guard lock(state_->mutex);
  const auto found = state_->by_name.find(name);
  if (found == state_->by_name.end()) return std::nullopt;
  const auto metric = found->second->snapshot();
  for (const auto& series : metric.series) {
    if (series.label_values != label_values) continue;
    if (metric.definition.type != metric_type::histogram) return series.value;
    return static_cast<double>(
        std::accumulate(series.bucket_counts.begin(), series.bucket_counts.end(), std::uint64_t{0}));
  }
  return std::nullopt;
}

std::vector<metric_snapshot> registry::snapshot() const {
  std::vector<std::shared_ptr<metric_state>> registered;
  {
    const std::lock_guard lock(state_->mutex);
    for (const auto& entry : state_->by_name) registered.push_back(entry.second);
  }
  std::vector<metric_snapshot> snapshots;
  snapshots.reserve(registered.size());
  for (const auto& metric : registered) snapshots.push_back(metric->snapshot());
  return snapshots;
}

}  // namespace troupe::metrics
