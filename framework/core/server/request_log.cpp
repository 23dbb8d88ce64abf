#include "server/request_log.hpp"

#include "base/escape.hpp"
#include "wire/call.hpp"

namespace troupe::server {

void request_log::on_request_completed(incoming_request& request, code status) {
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

}  // namespace troupe::server
