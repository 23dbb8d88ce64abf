// Converts a gRPC server's ORCA load reports (Open Request Cost Aggregation) to load metrics.
//
// Sources: xds/data/orca/v3/orca_load_report.proto; gRFC A51 and A58; Envoy's header `endpoint-load-metrics`.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::attach {

inline constexpr const char* orca_header = "endpoint-load-metrics";
inline constexpr const char* orca_binary_header = "endpoint-load-metrics-bin";

/// Names and values. The first is `rpc::utilization_metric`: the application's utilization, or else that of
/// the CPU.
using load_metrics = std::vector<std::pair<std::string, double>>;

// These return an empty list if the report is empty or malformed.

/// Parses a load report in protobuf's wire format.
load_metrics parse_orca_report(std::string_view message);
/// Parses the value of `orca_header`: "TEXT cpu_utilization=0.3, named_metrics.gpu=0.9", or "BIN " and
/// base64.
load_metrics parse_orca_header(std::string_view value);

}  // namespace troupe::attach
