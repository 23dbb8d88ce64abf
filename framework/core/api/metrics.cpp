#include <algorithm>
#include <atomic>
#include <cmath>
#include <functional>
#include <map>
#include <mutex>
#include <numeric>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/detail/logger.hpp>
#include <troupe/metrics.hpp>
#include <troupe/result.hpp>

#include "base/method_metrics.hpp"
#include "base/utf8.hpp"

namespace troupe::metrics {

// The rules that keep a scrape valid. Source: https://prometheus.io/docs/concepts/data_model.
namespace {

constexpr std::size_t max_help_bytes = 1024;
constexpr const char* name_rule =
    " must consist of ASCII letters, digits and '_', and not start with a digit";

error definition_error(std::string problem) { return {code::invalid_argument, std::move(problem)}; }

bool is_identifier(std::string_view name) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789";
  return !name.empty() && (name[0] < '0' || name[0] > '9') &&
         name.find_first_not_of(allowed) == std::string_view::npos;
}

result<void> validate_labels(const metric_definition& metric) {
  if (metric.labels.size() > max_labels)
    return definition_error("it has more than " + std::to_string(max_labels) + " labels");
  for (const auto& label : metric.labels) {
    const auto subject = "the label '" + label + "'";
    if (!is_identifier(label)) return definition_error(subject + name_rule);
    if (label.starts_with("__") || (label == "le" && metric.type == metric_type::histogram))
      return definition_error(subject + " is reserved by Prometheus; choose another name");
    if (std::count(metric.labels.begin(), metric.labels.end(), label) > 1)
      return definition_error(subject + " is listed twice");
  }
  return {};
}

bool are_valid_buckets(const std::vector<double>& bounds) {
  return !bounds.empty() && bounds.size() <= max_buckets &&
         std::all_of(bounds.begin(), bounds.end(), [](double bound) { return std::isfinite(bound); }) &&
         std::adjacent_find(bounds.begin(), bounds.end(), std::greater_equal<>()) == bounds.end();
}

/// Returns true if `metric` is a histogram that exports a series called `name`.
bool exports_series(const metric_definition& metric, std::string_view name) {
  if (metric.type != metric_type::histogram || !name.starts_with(metric.name)) return false;
  const auto suffix = name.substr(metric.name.size());
  return suffix == "_bucket" || suffix == "_sum" || suffix == "_count";
}

result<void> validate(const metric_definition& metric) {
  if (!is_identifier(metric.name)) return definition_error(std::string("the name") + name_rule);
  // Connection pools belong to the application, so they keep their metrics in its registry.
  if (metric.name.starts_with("troupe_") && !metric.name.starts_with("troupe_pool_"))
    return definition_error("the prefix 'troupe_' is reserved; use the name of your application instead");
  if (metric.help != to_printable_utf8(metric.help, max_help_bytes) ||
      metric.help.find('\\') != std::string::npos)
    return definition_error("the help text must be one line of UTF-8 without backslashes, of at most 1 KiB");
  if (metric.type == metric_type::histogram && !are_valid_buckets(metric.buckets))
    return definition_error("the buckets must be 1 to " + std::to_string(max_buckets) +
                            " finite numbers in increasing order");
  return validate_labels(metric);
}

/// Fails if `metric` cannot be in the same registry as `existing`.
result<void> check_compatible(const metric_definition& metric, const metric_definition& existing) {
  if (exports_series(metric, existing.name) || exports_series(existing, metric.name))
    return definition_error("it conflicts with the metric '" + existing.name +
                            "', because a histogram also uses its name with _bucket, _sum and _count; choose "
                            "another name");
  if (metric.name != existing.name) return {};
  const char* const difference = metric.type != existing.type         ? "another type"
                                 : metric.labels != existing.labels   ? "other labels"
                                 : metric.buckets != existing.buckets ? "other buckets"
                                                                      : nullptr;
  if (difference == nullptr) return {};
  return definition_error(std::string("it is already registered with ") + difference +
                          "; use the same definition or another name");
}

}  // namespace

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
