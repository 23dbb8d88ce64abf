// The protocols that send length-prefixed protobuf messages: gRPC, gRPC-Web, and Connect's streaming calls.
// Each message is preceded by a byte of flags and its size as four big-endian bytes. The HTTP status is
// always 200. The protocols differ mainly in how the call's status follows the messages:
//
//   gRPC       in HTTP/2 trailers
//   gRPC-Web   in a last frame that holds the same trailers as text
//   Connect    in a last frame that holds JSON
//
// Sources: "gRPC over HTTP2" and "gRPC Web" in the gRPC repository;
// https://connectrpc.com/docs/protocol.
#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include <vector>

#include "base/escape.hpp"
#include "base/json_writer.hpp"
#include "base/utf8.hpp"
#include "gateway/http/base64.hpp"
#include "gateway/http/call_protocol.hpp"
#include "gateway/protobuf/grpc_messages.hpp"

namespace troupe::gateway {

namespace {

constexpr unsigned char connect_end_flag = 0x02, grpc_web_trailers_flag = 0x80;
/// The size of the headers, and of the trailers, that gRPC clients and proxies accept by default.
constexpr std::size_t default_metadata_limit = 8u << 10;
constexpr std::size_t truncated_message_bytes = 768;  // percent-encoding can triple this

enum class dialect : std::uint8_t { grpc, grpc_web, grpc_web_text, connect };

struct framed_content_type {
  std::string_view name;
  dialect kind;
  protobuf::encoding format;
};
constexpr std::array<framed_content_type, 10> framed_content_types = {{
    {"application/grpc", dialect::grpc, protobuf::encoding::binary},
    {"application/grpc+proto", dialect::grpc, protobuf::encoding::binary},
    {"application/grpc+json", dialect::grpc, protobuf::encoding::json},
    {"application/grpc-web", dialect::grpc_web, protobuf::encoding::binary},
    {"application/grpc-web+proto", dialect::grpc_web, protobuf::encoding::binary},
    {"application/grpc-web+json", dialect::grpc_web, protobuf::encoding::json},
    {"application/grpc-web-text", dialect::grpc_web_text, protobuf::encoding::binary},
    {"application/grpc-web-text+proto", dialect::grpc_web_text, protobuf::encoding::binary},
    {"application/connect+proto", dialect::connect, protobuf::encoding::binary},
    {"application/connect+json", dialect::connect, protobuf::encoding::json},
}};

/// Returns `text` as valid UTF-8 of at most `max_bytes`, plus "..." if it was longer.
std::string to_valid_utf8(std::string_view text, std::size_t max_bytes) {
  std::string message;
  while (!text.empty()) {
    const auto sequence = first_utf8_sequence(text);
    const auto character = sequence.is_valid ? text.substr(0, sequence.size) : replacement_character;
    if (message.size() + character.size() > max_bytes) return message + "...";
    message += character;
    text.remove_prefix(sequence.size);
  }
  return message;
}

/// Truncates only a message that is too long for any client with the default limit.
std::string to_status_message(std::string_view text) {
  const auto message = to_valid_utf8(text, default_metadata_limit);
  const bool fits = percent_encode(message).size() <= default_metadata_limit;
  return fits ? message : to_valid_utf8(text, truncated_message_bytes);
}

/// Returns true if `headers` stay within the default limit if `extra_bytes` are added.
bool has_room(const http::header_list& headers, std::size_t extra_bytes) {
  for (const auto& [name, value] : headers) extra_bytes += rpc::entry_bytes(name, value);
  return extra_bytes <= default_metadata_limit;
}

bool add_if_room(http::header_list& headers, std::string name, std::string value) {
  if (!has_room(headers, rpc::entry_bytes(name, value))) return false;
  headers.add(std::move(name), std::move(value));
  return true;
}

/// Returns Connect's form of `trailers`: an object that maps each key to an array of its values.
std::string to_json(const http::header_list& trailers) {
  std::map<std::string_view, std::vector<std::string>> values;
  for (const auto& [name, value] : trailers) values[name].push_back(json_string(value));
  json_object object;
  for (const auto& [name, list] : values) object.add_json(name, json_array(list));
  return object.text();
}

class framed_protocol final : public call_protocol {
 public:
  framed_protocol(http::client_request& request, const framed_content_type& type, bool is_codec_known,
                  const options& config)
      : call_protocol(request, config), type_(type), is_codec_known_(is_codec_known) {
    if (type.kind == dialect::grpc_web_text) body_.enable_base64();
  }

  std::optional<protobuf::encoding> protobuf_encoding() const override { return type_.format; }
  codec_ptr select_codec(const service_ptr& service, const reflection::method_view& method) override {
    check_head();
    return value_or_fail(make_protobuf_codec(service, method, type_.format));
  }
  bool supports_streams() const override { return true; }

  task<message_ptr> read_request() override {
    body_.expect_one_message();
    auto message = co_await read_frame();
    const bool has_more = co_await body_.wait_for_input(body_.next_deadline());
    // The gRPC specification prescribes this code for a wrong number of messages.
    if (!message || has_more)
      throw request_failure(400, {code::unimplemented, "this method takes exactly one request message"});
    co_return message;
  }

  task<message_ptr> read_stream_params(const reflection::method_view& method) override {
    // If there are no other parameters, the call starts at once, because the client may wait for a response
    // first.
    if (method.params.getFields().size() > 1) first_message_ = co_await read_item();
    co_return first_message_ ? first_message_ : std::make_shared<const std::string>();
  }

  task<message_ptr> read_item() override {
    if (first_message_) co_return std::exchange(first_message_, nullptr);
    request_.memory()->resize(0);
    request_.release_input();
    co_await body_.wait_for_input(never);  // a stream may be idle between messages
    co_return co_await read_frame();
  }

  // Clients advertise gzip by default, although it costs more than it saves on a fast network. So responses
  // are compressed only if the client compresses its requests, as in gRPC for Go.
  message_framing framing() const override {
    return {.uses_gzip = request_.header(compression_header()) == "gzip",
            .has_length_prefix = true,
            .uses_base64 = type_.kind == dialect::grpc_web_text};
  }

  void respond(response_message message) override {
    start_stream();
    write(std::move(message));
    finish();
  }
  void start_stream() override {
    if (request_.has_response_started()) return;
    auto headers = response_headers({});
    if (!metadata.headers.empty() && !is_accepted(headers)) throw oversized_metadata("headers");
    request_.start_stream(std::move(headers));
  }
  void send_early_headers() override { start_stream(); }
  void finish() override {
    if (type_.kind == dialect::connect) return finish_connect({});
    http::header_list trailers;
    trailers.add("grpc-status", "0");
    add_metadata(trailers, metadata.trailers);
    finish_grpc(std::move(trailers));
  }

 private:
  const char* compression_header() const {
    return type_.kind == dialect::connect ? "connect-content-encoding" : "grpc-encoding";
  }

  void check_head() const {
    if (std::string_view(request_.head().method) != "POST")
      throw request_failure(405, {code::unimplemented, "unsupported HTTP method; gRPC requires POST"});
    if (!is_codec_known_)
      throw request_failure(415, {code::unimplemented, "unsupported codec in the Content-Type '" +
                                                           std::string(request_.header("content-type")) +
                                                           "'; use proto or json"});
    if (type_.kind == dialect::grpc && request_.head().version != http::version::http_2)
      throw request_failure(
          505, {code::unimplemented, "gRPC requires HTTP/2; make the proxy forward HTTP/2, or use gRPC-Web"});
  }

  /// Returns null at the end of the body.
  task<message_ptr> read_frame() {
    check_head();
    const bool may_be_compressed = is_gzip_declared(compression_header());
    const auto header = co_await body_.read_prefix(length_prefix_bytes);
    if (header.empty()) co_return nullptr;
    const auto flags = static_cast<unsigned char>(header[0]);
    if (header.size() < length_prefix_bytes || (flags != 0 && flags != compressed_flag))
      throw request_failure(
          400, {code::internal, "the request body does not consist of length-prefixed messages"});
    if (flags == compressed_flag && !may_be_compressed)
      throw request_failure(400, {code::internal, std::string("a message is compressed, but the header ") +
                                                      compression_header() + " names no compression"});
    std::size_t size = 0;
    for (const char byte : std::string_view(header).substr(1))
      size = size << 8 | static_cast<unsigned char>(byte);
    auto message = co_await body_.read_exactly(size);
    if (flags == compressed_flag && size > 0) message = co_await body_.decompress(std::move(message));
    co_return std::make_shared<const std::string>(std::move(message));
  }

  http::header_list response_headers(http::header_list headers) const {
    headers.add("content-type", std::string(type_.name));
    headers.add(type_.kind == dialect::connect ? "connect-accept-encoding" : "grpc-accept-encoding", "gzip");
    if (framing().uses_gzip) headers.add(compression_header(), "gzip");
    if (type_.kind != dialect::grpc)
      headers.add("x-accel-buffering", "no");  // see `json_protocol::start_stream`
    add_metadata(headers, metadata.headers);
    return headers;
  }

  /// Returns false if `fields` exceed the limit that the client has announced. gRPC's C core would then close
  /// the connection, and fail all its calls.
  bool is_accepted(const http::header_list& fields) const {
    auto bytes = rpc::entry_bytes(":status", "200");
    for (const auto& [name, value] : fields) bytes += rpc::entry_bytes(name, value);
    return bytes <= request_.exchange().max_response_header_bytes();
  }

  request_failure oversized_metadata(const std::string& part) const {
    return error{code::resource_exhausted,
                 "the call was executed, but its " + part + " exceed the client's limit of " +
                     std::to_string(request_.exchange().max_response_header_bytes()) +
                     " bytes; raise grpc.max_metadata_size"};
  }

  void finish_grpc(http::header_list trailers) {
    if (type_.kind == dialect::grpc && !is_accepted(trailers)) {
      request_.outcome().error_code = code::resource_exhausted;
      trailers = grpc_trailers(oversized_metadata("trailers"), {});
    }
    if (type_.kind == dialect::grpc) return request_.finish(std::move(trailers));
    std::string text;
    for (const auto& [name, value] : trailers) text += name + ": " + value + "\r\n";
    request_.write(framing().frame(grpc_web_trailers_flag, std::move(text)));
    request_.finish();
  }

  void finish_connect(json_object end) {
    http::header_list trailers;
    add_metadata(trailers, metadata.trailers);
    if (!trailers.empty()) end.add_json("metadata", to_json(trailers));
    request_.write(framing().frame(connect_end_flag, end.text()));
    request_.finish();
  }

  void send_failure(const request_failure& failure) override {
    if (!is_accepted(response_headers({}))) metadata.headers.clear();
    if (type_.kind == dialect::connect) {
      start_stream();
      if (!failure.cause.call_id.empty())
        metadata.trailers.emplace_back("troupe-call-id", failure.cause.call_id);
      return finish_connect(json_object().add_json("error", make_json_error(failure).body));
    }
    const bool is_unstarted_grpc = type_.kind == dialect::grpc && !request_.has_response_started();
    if (is_unstarted_grpc && request_.head().version != http::version::http_2)
      return request_.send(error_reply(failure));
    auto trailers = grpc_trailers(failure, metadata.trailers);
    if (!is_accepted(trailers)) {
      auto shortened = failure;
      shortened.cause.message = to_valid_utf8(failure.cause.message, truncated_message_bytes);
      trailers = grpc_trailers(shortened, metadata.trailers);
    }
    // A "trailers-only" response lets the client's retry policy apply. It has no place for headers.
    if (is_unstarted_grpc && metadata.headers.empty())
      if (auto combined = response_headers(trailers);
          has_room(combined, rpc::entry_bytes(":status", "200"))) {
        request_.start_stream(std::move(combined));
        return request_.finish();
      }
    start_stream();
    finish_grpc(std::move(trailers));
  }

  const framed_content_type& type_;
  const bool is_codec_known_;
  message_ptr first_message_;  // holds the parameters of a request stream, and possibly its first item
};

}  // namespace

std::unique_ptr<call_protocol> make_framed_protocol(http::client_request& request,
                                                    std::string_view media_type, const options& config) {
  const auto find_type = [](std::string_view name) {
    return std::ranges::find(framed_content_types, name, &framed_content_type::name);
  };
  // gRPC clients expect a gRPC status for an unknown codec or HTTP method, and Connect clients an HTTP
  // status.
  const auto* type = find_type(media_type);
  const bool is_codec_known = type != framed_content_types.end();
  if (!is_codec_known) type = find_type(media_type.substr(0, media_type.find('+')));
  if (type == framed_content_types.end() ||
      (type->kind == dialect::connect && request.head().method != "POST"))
    return nullptr;
  return std::make_unique<framed_protocol>(request, *type, is_codec_known, config);
}

http::header_list grpc_trailers(const request_failure& failure, const metadata_list& handler_trailers) {
  const auto& cause = failure.cause;
  const auto status = failure.standard_code();
  const auto message = to_status_message(cause.message);
  http::header_list trailers;
  trailers.add("grpc-status", std::to_string(static_cast<unsigned>(status)));
  trailers.add("grpc-message", percent_encode(message));
  add_metadata(trailers, handler_trailers);
  if (!failure.details.empty() && trailers.count(status_details_trailer) == 0) {
    const auto details = protobuf::encode_status(status, message, failure.details);
    if (!add_if_room(trailers, status_details_trailer, encode_unpadded_base64(details)))
      add_if_room(trailers, "troupe-warning",
                  "the error's details were left out, because trailers are limited to 8 KiB");
  }
  if (!cause.call_id.empty()) add_if_room(trailers, "troupe-call-id", cause.call_id);
  return trailers;
}

}  // namespace troupe::gateway
