// The two protocols in which a unary call's message is the whole body, and an error is JSON with an HTTP
// status.
//
// Sources: https://connectrpc.com/docs/protocol; "Server-sent events" in the HTML standard.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "gateway/http/call_protocol.hpp"

namespace troupe::gateway {

/// Troupe's JSON API, which follows Connect's conventions for unary calls:
///
///   POST /shop.Cart/get                           with Content-Type: application/json and {"user": "ann"}
///   GET /shop.Cart/get?message=%7B%22user%22...   for read-only methods
///
/// A response stream is newline-delimited JSON (NDJSON) or server-sent events. If it ends early, it gets an
/// error entry and is then aborted, so that HTTP clients report an incomplete response. A request stream is
/// NDJSON or raw bytes, with the other parameters in the URL. Bidirectional streams are not supported, and a
/// response stream has no trailers.
class json_protocol : public call_protocol {
 public:
  json_protocol(http::client_request& request, std::string media_type, const options& config)
      : call_protocol(request, config), media_type_(std::move(media_type)) {}

  std::optional<protobuf::encoding> protobuf_encoding() const override { return std::nullopt; }
  codec_ptr select_codec(const service_ptr& service, const reflection::method_view& method) override;
  bool supports_streams() const override { return true; }
  task<message_ptr> read_request() override;
  task<message_ptr> read_stream_params(const reflection::method_view& method) override;
  task<message_ptr> read_item() override;
  message_framing framing() const override;
  void respond(response_message message) override;
  void start_stream() override;
  void write_keepalive() override;
  void finish() override;

 protected:
  void send_failure(const request_failure& failure) override;
  /// Throws unless the request is a POST, or `method` is read-only.
  void check_http_method(const reflection::method_view& method) const;

  const std::string media_type_;

 private:
  /// Returns the decoded query parameter `message`.
  task<message_ptr> read_query_message();
  /// Returns the HTTP headers that carry the headers and the trailers of a unary response.
  http::header_list unary_headers() const;
};

/// Connect's unary calls, with protobuf messages in binary or JSON.
class connect_unary_protocol final : public json_protocol {
 public:
  connect_unary_protocol(http::client_request& request, std::string media_type, const options& config);

  std::optional<protobuf::encoding> protobuf_encoding() const override { return encoding_; }
  codec_ptr select_codec(const service_ptr& service, const reflection::method_view& method) override;
  bool supports_streams() const override { return false; }

 private:
  void send_failure(const request_failure& failure) override;

  protobuf::encoding encoding_ = protobuf::encoding::json;
};

/// Returns the format for a streamed response: server-sent events if the client accepts them, or else NDJSON.
stream_format accepted_stream_format(const http::client_request& request);

}  // namespace troupe::gateway
