// Trace spans as the exporter reads them, and their encoding as an OTLP `ExportTraceServiceRequest` in JSON.
//
// Source: https://opentelemetry.io/docs/specs/otlp. Attribute names follow the semantic conventions for RPC.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <troupe/trace_context.hpp>

#include "base/rpc/span_attributes.hpp"

namespace troupe::telemetry {

struct span {
  /// The values match OpenTelemetry's `SpanKind`. A call with several attempts is an `internal` span, with
  /// one `client` span for each attempt. Custom spans are `internal` too.
  enum class kind : std::uint8_t { internal = 1, server = 2, client = 3 };
  using value = rpc::span_attributes::value;

  rpc::trace_context trace;  // `trace.span` is the parent span, or 0 for a root span.
  std::uint64_t id = 0;
  std::string name;
  kind span_kind = kind::client;
  std::uint64_t start_micros = 0;  // Both times are in microseconds since the Unix epoch.
  std::uint64_t end_micros = 0;
  std::vector<std::pair<std::string, value>> attributes;
  std::uint32_t dropped_attributes = 0;
  bool failed = false;
  std::string error_message{};  // Set if `failed` is true.
  rpc::trace_context link{};    // A span of another trace that has caused this one, or unset.
};

/// The exporter's read position: the last sequence number that it has read from the node's log of outgoing
/// calls, from its log of served requests, and from its custom spans.
struct span_position {
  std::vector<std::uint64_t> calls, requests;  // One position for each event loop, or empty at the start.
  std::uint64_t custom_spans = 0;

  friend bool operator==(const span_position&, const span_position&) = default;
};
struct span_batch {
  std::vector<span> spans;
  span_position next_position;  // The position from which to read the next batch.
  bool has_more = false;  // True if the batch is full, so that the next one should be read without waiting.
  std::uint64_t dropped_count = 0;  // The number of entries that were overwritten before they could be read.
};
/// Builds a batch of spans. This can be slow, so the exporter calls it on its own thread instead of the event
/// loop.
using span_writer = std::function<span_batch()>;
/// Fetches the calls and requests that completed after `since`. `on_ready` may be called on any thread.
using span_source = std::function<void(span_position since, std::function<void(span_writer)> on_ready)>;

/// The attributes of the OpenTelemetry resource that produced the spans. Tracing tools group spans by
/// "service.name".
using span_origin = std::map<std::string, std::string>;

/// Returns the JSON body of an export request.
std::string encode_otlp(const std::vector<span>& spans, const span_origin& origin);

/// Returns the URL to which spans are posted: `url`, with the default path "/v1/traces" if it has no path.
std::string traces_url(const std::string& url);

}  // namespace troupe::telemetry
