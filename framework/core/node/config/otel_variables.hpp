// Translates OpenTelemetry's standard environment variables into node options.
//
// As the specification requires, an empty variable counts as unset, enumerated values are case-insensitive,
// and an invalid value is ignored with a warning.
// Source: https://opentelemetry.io/docs/specs/otel/configuration/sdk-environment-variables and
// https://opentelemetry.io/docs/specs/otel/protocol/exporter.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <troupe/options/node_options.hpp>

namespace troupe {

/// Returns the value of an environment variable, or an empty string if it is not set.
using variable_reader = std::function<std::string(const std::string& name)>;

/// Overwrites the options for which a variable is set, and returns warnings, which contain no secrets. Valid
/// options remain valid. If `can_export` is false, because the program has no gateway, sets no endpoint.
std::vector<std::string> apply_otel_variables(node_options& options, const variable_reader& read,
                                              bool can_export);

}  // namespace troupe
