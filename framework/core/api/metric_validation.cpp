#include "api/metric_validation.hpp"

#include <algorithm>
#include <cmath>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/utf8.hpp"

namespace troupe::metrics {

namespace {

constexpr std::size_t max_help_bytes = 1024;
constexpr const char* name_rule =
    " must consist of ASCII letters, digits and '_', and not start with a digit";

error definition_error(std::string problem) { return {code::invalid_argument, std::move(problem)}; }

bool is_identifier(std::string_view name) {
  constexpr std::string_view first = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_";
  const auto is_allowed = [&](char character) {
    return first.find(character) != std::string_view::npos || (character >= '0' && character <= '9');
  };
  return !name.empty() && first.find(name[0]) != std::string_view::npos &&
         std::all_of(name.begin(), name.end(), is_allowed);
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

}  // namespace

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

}  // namespace troupe::metrics
