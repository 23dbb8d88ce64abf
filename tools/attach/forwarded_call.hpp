// Forwards one request of any call type to the gRPC server, and the server's messages, metadata and status
// back. It reads a message only after it has passed on the previous one, so backpressure works in both
// directions.
#pragma once

#include <optional>

#include <troupe/context.hpp>
#include <troupe/streams.hpp>

#include "actors/rate_limited_logger.hpp"
#include "core/server_status.hpp"
#include "grpc_client.hpp"
#include "service_schema.hpp"

namespace troupe::attach {

class forwarded_call {
 public:
  /// Forwards the request of `ctx`. The arguments other than `metadata` must outlive this object.
  forwarded_call(context& ctx, const service_schema::method& method, const metadata_list& metadata,
                 upstream_channel& channel, shared_status& status,
                 runtime::rate_limited_logger& log_dropped_metadata);

  /// Sets the request's results or error. The task may be abandoned at any time.
  task<> run();

 private:
  task<std::string> encode_params();
  task<> run_unary();
  task<> run_stream();
  task<> open_silent_stream();
  task<> send_requests();
  task<> receive_responses();
  task<> receive_messages();
  /// Passes on the message that the call has read last, as an item or as the results.
  task<> forward_message();
  task<> send_headers_soon();
  void copy_metadata(const metadata_list& entries, void (context::*add)(std::string_view, std::string_view));
  void report_status();

  context& ctx_;
  const protobuf::method_mapping& mapping_;
  const reflection::method_view& method_;
  shared_status& status_;
  runtime::rate_limited_logger& log_dropped_metadata_;
  upstream_call call_;
  std::optional<source<capnp::AnyPointer>> requests_;
  std::optional<sink<capnp::AnyPointer>> responses_;
  bool has_results_ = false;
};

}  // namespace troupe::attach
