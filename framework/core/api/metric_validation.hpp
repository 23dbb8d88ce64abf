// The rules for the definitions of custom metrics, which keep a scrape valid.
// Source: https://prometheus.io/docs/concepts/data_model.
#pragma once

#include <troupe/metrics.hpp>
#include <troupe/result.hpp>

namespace troupe::metrics {

/// Checks the names, the help text and the buckets. Returns `invalid_argument` with the first problem.
result<void> validate(const metric_definition& metric);

/// Returns `invalid_argument` if `metric` cannot be in the same registry as `existing`: either both have the
/// same name but different definitions, or one has the name of a series that a histogram exports.
result<void> check_compatible(const metric_definition& metric, const metric_definition& existing);

}  // namespace troupe::metrics
