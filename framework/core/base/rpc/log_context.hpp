// The origin of a log line: the node and, for lines written by a handler, the call id and trace context.
// These fields are encoded in the logger's name, because spdlog passes that name to every sink.
#pragma once

#include <string>
#include <string_view>

#include <troupe/trace_context.hpp>

#include "base/strings.hpp"

namespace troupe::rpc {

struct log_context {
  std::string_view node;
  std::string_view call{};  // the call id as formatted by `call_name`; empty outside a handler
  trace_context trace{};    // the trace context of the request being handled

  /// Encodes the fields as a logger name: "cart-1 0f3c91d2a7b4e865-1000001 00-4bf9...-01".
  std::string logger_name() const {
    return trace ? display_name() + " " + trace.traceparent() : display_name();
  }
  /// Parses the output of `logger_name`. The returned views point into `name`.
  static log_context parse(std::string_view name) {
    log_context parsed{strings::take_until(name, ' ')};
    parsed.call = strings::take_until(name, ' ');
    if (const auto trace = trace_context::parse(name)) parsed.trace = *trace;
    return parsed;
  }
  /// Returns the node and the call id, without the trace context, for human-readable logs.
  std::string display_name() const {
    std::string name(node);
    if (!call.empty()) name.append(" ").append(call);
    return name;
  }
};

}  // namespace troupe::rpc
