// Spans as OpenTelemetry's collectors take them: OTLP/HTTP, ExportTraceServiceRequest as JSON.
//
// Source: https://opentelemetry.io/docs/specs/otlp; names of attributes by the semantic conventions for RPC.
#pragma once

#include <string>
#include <vector>

#include "telemetry/exporters/span.hpp"

namespace troupe::telemetry {

/// Whose spans they are. `service` is what tools group by.
struct span_origin {
  std::string cluster;
  std::string service;
  std::string node;
};

std::string otlp_of(const std::vector<span>& spans, const span_origin& from);

/// Where a collector takes them: `url`, with OTLP's own path where it has none.
std::string traces_url(const std::string& url);

}  // namespace troupe::telemetry
