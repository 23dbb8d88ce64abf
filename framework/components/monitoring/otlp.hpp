// Encodes spans for an OpenTelemetry collector, as an OTLP/HTTP `ExportTraceServiceRequest` in JSON.
//
// Source: https://opentelemetry.io/docs/specs/otlp. Attribute names follow the semantic conventions for RPC.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "monitoring/span.hpp"

namespace troupe::telemetry {

/// The attributes of the OpenTelemetry resource that produced the spans. Tracing tools group spans by
/// "service.name".
using span_origin = std::map<std::string, std::string>;

/// Returns the JSON body of an export request.
std::string encode_otlp(const std::vector<span>& spans, const span_origin& origin);

/// Returns the URL to which spans are posted: `url`, with the default path "/v1/traces" if it has no path.
std::string traces_url(const std::string& url);

}  // namespace troupe::telemetry
