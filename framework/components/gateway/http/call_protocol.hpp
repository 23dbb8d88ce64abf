// How a call's messages and its status travel in one HTTP request and response. The implementations are:
//
//   http/json_protocol.cpp     Troupe's JSON API, methods' own routes, and Connect's unary calls
//   grpc/framed_protocol.cpp   gRPC, gRPC-Web, and Connect's streaming calls
//
// Everything else about a call is the same in all protocols, and is in proxied_call.hpp.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/task.hpp>

#include "base/rpc/metadata.hpp"
#include "gateway/http/body_reader.hpp"
#include "gateway/http/message_codec.hpp"
#include "gateway/http/message_framing.hpp"
#include "gateway/http/reply.hpp"
#include "gateway/route_table.hpp"
#include "http/port/client_request.hpp"
#include "http/port/port_state.hpp"

namespace troupe::gateway {

/// The functions that check or read the request throw `request_failure` if it is invalid.
class call_protocol {
 public:
  virtual ~call_protocol() = default;

  /// Returns the encoding of the protobuf messages, or nullopt for Troupe's JSON API.
  virtual std::optional<protobuf::encoding> protobuf_encoding() const = 0;
  /// Checks that the request's HTTP method and headers suit `method`, and returns the codec for its messages.
  virtual codec_ptr select_codec(const service_ptr& service, const reflection::method_view& method) = 0;
  /// Returns true if the request is for a route that the method has declared, with any HTTP method.
  virtual bool is_routed() const { return false; }
  /// Returns false if `start_stream` and `read_item` must not be used.
  virtual bool supports_streams() const = 0;

  /// Reads the only request message of a method that takes no stream.
  virtual task<message_ptr> read_request() = 0;
  /// Reads the message with the other parameters of a method that takes a stream.
  virtual task<message_ptr> read_stream_params(const reflection::method_view& method) = 0;
  /// Reads the next message of the request stream. Returns null at the end.
  virtual task<message_ptr> read_item() = 0;
  body_reader& body() { return body_; }

  /// The handler's headers and trailers. Set each list before the part of the response that carries it.
  rpc::response_metadata metadata;

  /// Returns how to prepare a message for `respond` or `write`.
  virtual message_framing framing() const = 0;
  /// Sends the only response message, and ends the call successfully.
  virtual void respond(response_message message) = 0;
  virtual void start_stream() = 0;
  /// Sends the headers ahead of `respond`, if the protocol's HTTP status does not depend on the outcome.
  virtual void send_early_headers() {}
  virtual void write(response_message message) { request_.write(std::move(message.bytes)); }
  /// Writes something that clients ignore, if the protocol has such a thing, so that proxies keep an idle
  /// stream open.
  virtual void write_keepalive() {}
  /// Ends the stream successfully.
  virtual void finish() = 0;
  /// Ends the call with an error, whether or not a stream has started. Does nothing if the call has ended.
  void fail(const request_failure& failure);

 protected:
  /// The arguments must outlive this object.
  call_protocol(http::client_request& request, const options& config)
      : request_(request), body_(request, config) {}

  virtual void send_failure(const request_failure& failure) = 0;
  /// Returns `failure` as JSON. Moves the error details, if there are any, from the trailers into it.
  http::reply make_json_error(request_failure failure);
  /// Returns true if the header `name` declares gzip. Throws `request_failure` for another compression.
  bool is_gzip_declared(std::string_view name) const;

  http::client_request& request_;
  body_reader body_;
};

/// Returns Connect's unary protocol if `request` uses it, and otherwise the JSON API. The errors of a request
/// that is not a call are therefore JSON.
std::unique_ptr<call_protocol> make_json_protocol(http::client_request& request, std::string_view path,
                                                  std::string media_type, const options& config);

/// Returns the protocol for a request to a method's own route.
std::unique_ptr<call_protocol> make_route_protocol(http::client_request& request, route_match match,
                                                   const options& config);

/// Returns the format for a streamed response: server-sent events if the client accepts them, or else NDJSON.
stream_format accepted_stream_format(const http::client_request& request);

/// Returns the framed protocol that the Content-Type `media_type` selects, or else null.
std::unique_ptr<call_protocol> make_framed_protocol(http::client_request& request,
                                                    std::string_view media_type, const options& config);

/// Returns the trailers in which gRPC reports `failure`, with all of `handler_trailers`. Clients and proxies
/// accept 8 KiB by default. A message that exceeds this by itself is truncated, and the typed details and the
/// call ID are added only if they fit.
http::header_list grpc_trailers(const request_failure& failure, const metadata_list& handler_trailers);

/// Appends `entries` to `headers`, with `prefix` before each key and with binary values in base64.
void add_metadata(http::header_list& headers, const metadata_list& entries, const std::string& prefix = "");

/// Fails the request because of the exception that is being handled, such as a `request_failure`.
void fail_with_current_exception(call_protocol& protocol, const http::port_state& port);

/// Selects the request's protocol, and runs the task that `serve` returns. If the function or the task
/// throws, for example a `request_failure`, fails the request in that protocol. `serve` gets the normalized
/// path without the path prefix, and its arguments outlive its task.
task<> serve_in_protocol(http::client_request& request, const http::port_state& port,
                         std::function<task<>(call_protocol& protocol, std::string_view path)> serve);

}  // namespace troupe::gateway
