// Forwards one request of any call type to the gRPC server, and the server's messages, metadata and status
// back. It reads a message only when it can pass it on, so backpressure works in both directions.
#pragma once

#include <optional>

#include <troupe/context.hpp>
#include <troupe/streams.hpp>

#include "grpc_call.hpp"
#include "runtime/rate_limited_logger.hpp"
#include "service_schema.hpp"

namespace troupe::attach {

class forwarded_call {
 public:
  /// Forwards the request of `ctx`. The references must outlive this object.
  forwarded_call(context& ctx, const service_schema::method& method, metadata_list metadata, upstream& server,
                 runtime::rate_limited_logger& log_dropped_metadata);

  /// Sets the request's results or error. The task may be abandoned at any time.
  task<> run();

 private:
  task<> run_stream();
  task<> open_silent_stream();
  task<> send_requests();
  task<> receive_responses();
  /// Passes on the message that the call has read last, as an item or as the results.
  task<> forward_message();
  void copy_metadata(const http::header_list& fields,
                     void (context::*add)(std::string_view, std::string_view));
  void report_status();

  context& ctx_;
  server::incoming_request& request_;
  const protobuf::method_mapping& mapping_;
  const reflection::method_view& method_;
  upstream& server_;
  runtime::rate_limited_logger& log_dropped_metadata_;
  grpc_call call_;
  std::optional<source<capnp::AnyPointer>> requests_;
  std::optional<sink<capnp::AnyPointer>> responses_;
  runtime::permit converted_memory_;
  bool has_results_ = false;
};

}  // namespace troupe::attach
