// Converts a node's recent calls, requests and custom spans into the spans that are exported.
//
// A call with one attempt becomes a client span. A call with several attempts becomes an internal span with
// one client span for each attempt. An attempt's attributes record how its replica was picked and what the
// router did next. An executed request becomes a server span whose parent is the attempt. Calls to
// the admin services are not exported.
#pragma once

#include <functional>

#include "monitoring/otlp.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe {

/// Fetches the calls and requests that completed after `since`, and passes `on_ready` a function that
/// converts them into spans. That function must run before `node` is destroyed.
void collect_spans(managed_node& node, telemetry::span_position since,
                   std::function<void(telemetry::span_writer)> on_ready);

/// Returns the resource attributes that describe `node`, including those from its options.
telemetry::span_origin describe_origin(const managed_node& node);

/// Returns the name under which tracing tools group a node's spans: the node name without its numeric suffix.
/// For example, "cart-1" becomes "cart".
std::string trace_service_name(const std::string& node);

}  // namespace troupe
