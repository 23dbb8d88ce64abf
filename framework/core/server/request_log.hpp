// A ring buffer of recently executed requests, from which server spans are exported. Of the requests that
// have a trace context, it keeps those that are sampled or have failed. Used only on the event loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>
#include <troupe/trace_context.hpp>

#include "base/escape.hpp"
#include "base/ring_buffer.hpp"
#include "base/rpc/load_report.hpp"
#include "base/rpc/span_attributes.hpp"
#include "runtime/batch_signal.hpp"
#include "server/incoming_request.hpp"
#include "wire/call.hpp"

namespace troupe::server {

struct served_request {
  rpc::trace_context trace;  // The span id is that of the caller's attempt.
  std::string service;
  std::uint64_t method = 0;  // Identifies the method within its service (`hosted_method::number`).
  std::string caller;
  rpc::span_attributes attributes;  // Set by the handler.
  time_point arrived{};
  time_point completed{};
  rpc::time_spent timings;
  troupe::code code = troupe::code::ok;
  std::string message;         // The error message, shortened and escaped. Empty if the request succeeded.
  std::uint64_t sequence = 0;  // Numbered from 1, in order of completion.
};

class request_log {
 public:
  static constexpr std::size_t capacity = 2048;

  /// `export_signal` counts the requests that are kept. It must not be null.
  explicit request_log(std::shared_ptr<runtime::batch_signal> export_signal)
      : export_signal_(std::move(export_signal)) {}

  /// Must be called before the response is sent.
  void on_request_completed(incoming_request& request, code status) {
    // Closing a stream is how the reader normally ends a subscription.
    if (status == code::cancelled && request.response.has_stream()) status = code::ok;
    const auto& trace = request.head.trace;
    if (!trace || (status == code::ok && !trace.is_sampled())) return;
    auto& entry = entries_.add();
    entry.trace = trace;
    entry.service = request.head.method->service;
    entry.method = request.head.method->number;
    entry.caller = request.head.caller->name;
    entry.attributes =
        request.execution.span_attributes ? *request.execution.span_attributes : rpc::span_attributes();
    entry.arrived = request.head.arrived;
    entry.completed = request.execution.completed_at();
    entry.timings = request.execution.timings();
    entry.code = status;
    const auto failure = status != code::ok ? request.response.envelope.failed() : std::nullopt;
    entry.message = failure ? summarize_message(failure->message) : std::string();
    entry.sequence = ++last_sequence_;
    export_signal_->count_entry();
  }
  /// Returns up to `limit` requests whose sequence number is greater than `sequence`, oldest first.
  std::vector<served_request> since(std::uint64_t sequence, std::size_t limit) const {
    return entries_.since(sequence, limit);
  }

 private:
  std::shared_ptr<runtime::batch_signal> export_signal_;
  ring_buffer<served_request> entries_{capacity};
  std::uint64_t last_sequence_ = 0;
};

}  // namespace troupe::server
