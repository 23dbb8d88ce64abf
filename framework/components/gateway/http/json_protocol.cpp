// The protocols in which a unary call's message is the whole body, and an error is JSON with an HTTP
// status.
//
// Connect's unary calls have protobuf messages in binary or JSON. Troupe's JSON API follows their
// conventions:
//
//   POST /shop.Cart/get                           with Content-Type: application/json and {"user": "ann"}
//   GET /shop.Cart/get?message=%7B%22user%22...   for read-only methods
//
// A response stream is newline-delimited JSON (NDJSON) or server-sent events. If it ends early, it gets an
// error entry and is then aborted, so that HTTP clients report an incomplete response. A request stream is
// NDJSON or raw bytes, with the other parameters in the URL. Bidirectional streams are not supported, and a
// response stream has no trailers.
//
// Sources: https://connectrpc.com/docs/protocol; "Server-sent events" in the HTML standard.
#include <optional>
#include <utility>

#include "gateway/http/base64.hpp"
#include "gateway/http/call_protocol.hpp"
#include "gateway/http/request_headers.hpp"
#include "gateway/http/route_codec.hpp"
#include "http/codec/gzip.hpp"
#include "http/codec/uri.hpp"

namespace troupe::gateway {

namespace {

// A web page of another site cannot send any of these types without a CORS preflight. Accepting the types
// that an HTML form can send would allow cross-site request forgery.
constexpr const char* json_type = "application/json";
constexpr const char* proto_type = "application/proto";
constexpr const char* ndjson_type = "application/x-ndjson";
constexpr const char* bytes_type = "application/octet-stream";

std::string full_name_of(const reflection::method_view& method) {
  return method.info.service + "." + method.info.name;
}

request_failure bad_request(std::string message) { return error{code::invalid_argument, std::move(message)}; }

request_failure unsupported_media_type(std::string message) {
  return {415, {code::invalid_argument, std::move(message)}};
}

/// Returns the encoding of a unary Connect call, or nullopt for the JSON API. The name usually decides,
/// because a name in a schema starts in lowercase and has no underscores. A method in a .proto file may have
/// such a name too.
std::optional<protobuf::encoding> connect_encoding(const http::client_request& request,
                                                   std::string_view method, std::string_view media_type) {
  bool is_connect = method[0] < 'a' || method[0] > 'z' || method.find('_') != std::string_view::npos;
  if (!request.is_read()) {
    if (media_type == proto_type) return protobuf::encoding::binary;
    is_connect |= !request.header("connect-protocol-version").empty();
  } else if (const auto query = http::parse_query(request.head().target)) {
    for (const auto& [name, value] : *query) {
      if (name == "encoding" && value == "proto") return protobuf::encoding::binary;
      is_connect |= name == "connect";
    }
  }
  return is_connect ? std::optional(protobuf::encoding::json) : std::nullopt;
}

/// Connect prescribes these HTTP statuses, and the codes that its clients derive from them.
request_failure to_connect_failure(request_failure failure) {
  const auto status = failure.http_status;
  if (status == 405 || (status == 415 && failure.cause.code != code::unimplemented))
    failure.cause.code = code::unknown;
  if (status == 501 && failure.cause.call_id.empty())
    failure.http_status = 404;  // the gateway has no such method
  return failure;
}

class json_protocol : public call_protocol {
 public:
  json_protocol(http::client_request& request, std::string media_type,
                std::optional<protobuf::encoding> encoding, const options& config)
      : call_protocol(request, config), media_type_(std::move(media_type)), encoding_(encoding) {}

  std::optional<protobuf::encoding> protobuf_encoding() const override { return encoding_; }
  bool supports_streams() const override { return !encoding_; }

  codec_ptr select_codec(const service_ptr& service, const reflection::method_view& method) override {
    if (encoding_ && (method.param_item_type || method.result_item_type))
      throw unsupported_media_type(
          full_name_of(method) +
          " is a streaming method; POST to it with Content-Type: application/connect+json, or call /" +
          method.info.service + "/" + method.info.name + " for plain JSON");
    if (request_.is_read() && !method.is_read_only)
      throw request_failure(
          405, {code::failed_precondition,
                full_name_of(method) + " is not read-only, so it cannot be called with GET; use POST"});
    if (encoding_) return value_or_fail(make_protobuf_codec(service, method, *encoding_));
    if (method.param_item_type && method.result_item_type)
      throw request_failure(error{
          code::unimplemented, full_name_of(method) + " is a bidirectional streaming method, which the JSON "
                                                      "API does not support; call it with gRPC or Connect"});
    if (method.param_item_type) {
      const auto* const expected = method.param_item_type->isData() ? bytes_type : ndjson_type;
      if (request_.is_read() || media_type_ != expected)
        throw unsupported_media_type(full_name_of(method) +
                                     " takes a stream: POST it with the header Content-Type: " + expected +
                                     ", and pass the other parameters as ?message=JSON");
      if (is_gzip_declared("content-encoding"))
        throw request_failure(
            415, {code::unimplemented, "an upload cannot be compressed; remove Content-Encoding"});
    }
    return make_json_codec(service, method, accepted_stream_format(request_));
  }

  task<message_ptr> read_request() override {
    if (request_.is_read()) co_return co_await read_query_message();
    if (media_type_ != json_type && (media_type_ != proto_type || !encoding_))
      throw unsupported_media_type(
          "missing or unsupported Content-Type; send the parameters as JSON with Content-Type: "
          "application/json");
    if (request_.head().target.find('?') != std::string::npos) {
      const auto in_query = co_await read_query_message();
      if (!in_query->empty())
        throw bad_request(
            "unexpected ?message= in the URL; a POST to this method takes its parameters in the body");
    }
    const bool is_compressed = is_gzip_declared("content-encoding");
    body_.expect_one_message();
    auto message = co_await body_.read_all();
    if (is_compressed && !message.empty()) message = co_await body_.decompress(std::move(message));
    co_return std::make_shared<const std::string>(std::move(message));
  }

  task<message_ptr> read_stream_params(const reflection::method_view&) override {
    return read_query_message();
  }

  task<message_ptr> read_item() override {
    request_.release_input();
    if (has_raw_items()) {
      auto chunk = co_await body_.read_some();
      if (chunk.empty()) co_return nullptr;
      co_return std::make_shared<const std::string>(std::move(chunk));
    }
    auto line = co_await body_.read_line();
    if (!line) co_return nullptr;
    co_return std::make_shared<const std::string>(*std::move(line));
  }

  message_framing framing() const override {
    // A stream is not compressed, because Content-Encoding applies to the whole body rather than to each
    // message.
    return {.uses_gzip =
                !request_.has_response_started() && http::accepts_gzip(request_.header("accept-encoding"))};
  }

  void respond(response_message message) override {
    auto headers = unary_headers();
    if (message.is_compressed) headers.add("content-encoding", "gzip");
    request_.send(
        {200, std::move(message.bytes), encoding_ == protobuf::encoding::binary ? proto_type : json_type},
        std::move(headers));
  }

  void start_stream() override {
    http::header_list headers;
    add_metadata(headers, metadata.headers);
    headers.add("content-type", sends_events() ? "text/event-stream" : ndjson_type);
    headers.add_default("cache-control", "no-store");
    headers.add("x-accel-buffering", "no");  // nginx would otherwise hold items back until its buffer is full
    request_.start_stream(std::move(headers));
  }

  void write_keepalive() override { request_.write(sends_events() ? ":\n\n" : "\n"); }

  void finish() override {
    if (sends_events()) request_.write("event: end\ndata: {}\n\n");
    request_.finish();
  }

 protected:
  virtual bool has_raw_items() const { return media_type_ == bytes_type; }
  bool sends_events() const { return accepted_stream_format(request_) == stream_format::sse; }

  // An unknown query parameter is an error, because ignoring it could call the method without an argument
  // that the client meant to pass.
  task<message_ptr> read_query_message() {
    std::string message;
    bool is_base64 = false, is_compressed = false;
    auto parameters = value_or_fail(http::parse_query(request_.head().target));
    for (auto& [name, value] : parameters) {
      if (name == "message")
        message = std::move(value);
      else if (name == "base64")
        is_base64 = value == "1";
      else if (name == "compression" && (value == "gzip" || value == "identity"))
        is_compressed = value == "gzip";
      else if (name == "encoding" && (value == "json" || (value == "proto" && encoding_)))
        continue;
      else if (name == "compression" || name == "encoding")
        throw bad_request("unsupported value '" + value + "' of the query parameter '" + name + "'; use " +
                          (name == "encoding" ? "json" : "gzip or identity"));
      else if (name != "connect")
        throw bad_request("unknown query parameter '" + name +
                          "'; pass the method's parameters as ?message=JSON");
    }
    if (is_base64) {
      auto bytes = decode_base64(std::move(message));
      if (!bytes) throw bad_request("the query parameter 'message' is not valid base64");
      message = *std::move(bytes);
    }
    if (is_compressed && !message.empty()) message = co_await body_.decompress(std::move(message));
    co_return std::make_shared<const std::string>(std::move(message));
  }

  /// Returns the HTTP headers that carry the headers and the trailers of a unary response.
  http::header_list unary_headers() const {
    http::header_list headers;
    add_metadata(headers, metadata.headers);
    add_metadata(headers, metadata.trailers, "trailer-");
    return headers;
  }

  void send_failure(const request_failure& failure) override {
    auto content = make_json_error(encoding_ ? to_connect_failure(failure) : failure);
    if (request_.has_response_started()) {
      request_.write(sends_events() ? "event: error\ndata: " + content.body + "\n\n"
                                    : "{\"error\":" + content.body + "}\n");
      return request_.abort();
    }
    auto headers = unary_headers();
    if (!failure.cause.call_id.empty()) headers.add("troupe-call-id", failure.cause.call_id);
    request_.send(std::move(content), std::move(headers));
  }

  const std::string media_type_;
  const std::optional<protobuf::encoding> encoding_;  // set for Connect
};

/// A request to a method's own route. Its errors and its streams of JSON are those of the JSON API.
class route_protocol final : public json_protocol {
 public:
  route_protocol(http::client_request& request, route_match match, const options& config)
      : json_protocol(request, media_type_of(request.head().headers), std::nullopt, config),
        match_(std::move(match)),
        rule_(match_.route->rule) {}

  bool is_routed() const override { return true; }

  // The route has its own version of the schema, which its fields belong to.
  codec_ptr select_codec(const service_ptr&, const reflection::method_view&) override {
    if (rule_.verb != route_verb_of(request_.head().method))
      throw request_failure(405, {code::unimplemented, "unsupported HTTP method; use " + rule_.text});
    if (match_.route->is_refused)
      throw request_failure(
          error{code::internal, "several methods declare this route; see the gateway's log"});
    return value_or_fail(make_route_codec(match_, request_.head(), accepted_stream_format(request_)));
  }

  task<message_ptr> read_request() override {
    const bool is_compressed = !rule_.raw_request && is_gzip_declared("content-encoding");
    body_.expect_one_message();
    auto message = co_await body_.read_all();
    if (!message.empty() && !rule_.body)
      throw bad_request(rule_.text + " takes no body; pass the parameters in the query");
    if (!message.empty() && !rule_.raw_request && media_type_ != json_type)
      throw unsupported_media_type("missing or unsupported Content-Type; send the body as application/json");
    if (is_compressed && !message.empty()) message = co_await body_.decompress(std::move(message));
    co_return std::make_shared<const std::string>(std::move(message));
  }

  task<message_ptr> read_stream_params(const reflection::method_view&) override {
    co_return std::make_shared<const std::string>();
  }

  message_framing framing() const override {
    return rule_.raw_response ? message_framing() : json_protocol::framing();
  }

  void respond(response_message message) override {
    if (!rule_.raw_response) return json_protocol::respond(std::move(message));
    raw_message raw(std::move(message.bytes));
    request_.send({200, std::move(raw.bytes), type_or_default(raw.content_type)}, unary_headers());
  }

  // A raw stream starts with its first message, which has the content type.
  void start_stream() override {
    if (!rule_.raw_response) json_protocol::start_stream();
  }

  void write(response_message message) override {
    if (!rule_.raw_response) return json_protocol::write(std::move(message));
    raw_message raw(std::move(message.bytes));
    ensure_raw_stream(raw.content_type);
    if (!raw.bytes.empty()) request_.write(std::move(raw.bytes));
  }

  void write_keepalive() override {
    if (!rule_.raw_response) json_protocol::write_keepalive();
  }

  void finish() override {
    if (!rule_.raw_response) return json_protocol::finish();
    ensure_raw_stream("");
    request_.finish();
  }

 private:
  static const char* type_or_default(const std::string& content_type) {
    return content_type.empty() ? bytes_type : content_type.c_str();
  }

  bool has_raw_items() const override { return true; }

  void ensure_raw_stream(const std::string& content_type) {
    if (request_.has_response_started()) return;
    http::header_list headers;
    add_metadata(headers, metadata.headers);
    http::add_content_headers(headers, type_or_default(content_type));
    request_.start_stream(std::move(headers));
  }

  // An error message would become a part of the download.
  void send_failure(const request_failure& failure) override {
    rule_.raw_response&& request_.has_response_started() ? request_.abort()
                                                         : json_protocol::send_failure(failure);
  }

  const route_match match_;
  const reflection::http_rule& rule_;
};

}  // namespace

std::unique_ptr<call_protocol> make_json_protocol(http::client_request& request, std::string_view path,
                                                  std::string media_type, const options& config) {
  const auto target = parse_method_path(path);
  const auto encoding = target ? connect_encoding(request, target->method, media_type) : std::nullopt;
  return std::make_unique<json_protocol>(request, std::move(media_type), encoding, config);
}

std::unique_ptr<call_protocol> make_route_protocol(http::client_request& request, route_match match,
                                                   const options& config) {
  return std::make_unique<route_protocol>(request, std::move(match), config);
}

stream_format accepted_stream_format(const http::client_request& request) {
  return request.header("accept").find("text/event-stream") != std::string_view::npos ? stream_format::sse
                                                                                      : stream_format::ndjson;
}

}  // namespace troupe::gateway
