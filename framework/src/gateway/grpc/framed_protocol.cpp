#include "gateway/grpc/framed_protocol.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/utf8.hpp"
#include "gateway/http/base64.hpp"
#include "protobuf/grpc_messages.hpp"

namespace troupe::gateway {

namespace {

constexpr unsigned char connect_end_flag = 0x02, grpc_web_trailers_flag = 0x80;
constexpr std::size_t max_status_message_bytes = 768;   // percent-encoding can triple this
constexpr std::size_t max_status_details_bytes = 3072;  // base64 adds a third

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

std::string percent_encode(std::string_view text) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string encoded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    // HTTP/2 forbids a header value that starts or ends with a space.
    const bool is_outer_space = byte == ' ' && (i == 0 || i + 1 == text.size());
    if (byte >= ' ' && byte <= '~' && byte != '%' && !is_outer_space)
      encoded += text[i];
    else
      encoded.append({'%', digits[byte >> 4], digits[byte & 15]});
  }
  return encoded;
}

/// Returns `text` as valid UTF-8 of at most `max_status_message_bytes`, plus "..." if it was longer.
std::string to_status_message(std::string_view text) {
  std::string message;
  while (!text.empty()) {
    const auto sequence = first_utf8_sequence(text);
    const auto character = sequence.is_valid ? text.substr(0, sequence.size) : replacement_character;
    if (message.size() + character.size() > max_status_message_bytes) return message + "...";
    message += character;
    text.remove_prefix(sequence.size);
  }
  return message;
}

class framed_protocol final : public call_protocol {
 public:
  framed_protocol(client_request& request, const framed_content_type& type, const options& config)
      : call_protocol(request, config), type_(type) {
    if (type.kind == dialect::grpc_web_text) body_.enable_base64();
  }

  std::optional<protobuf::encoding> protobuf_encoding() const override { return type_.format; }
  codec_ptr select_codec(const service_ptr& service, const reflection::method_view& method) override {
    return value_or_fail(make_protobuf_codec(service, method, type_.format));
  }
  bool supports_streams() const override { return true; }

  task<message_ptr> read_request() override {
    body_.expect_one_message();
    auto message = co_await read_frame();
    const bool has_more = co_await body_.wait_for_input(body_.next_deadline());
    // The gRPC specification prescribes this code for a wrong number of messages.
    if (!message || has_more)
      throw request_failure(error{code::unimplemented, "this method takes exactly one request message"});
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
  void start_stream() override { request_.start_stream(response_headers({})); }
  void finish() override {
    if (type_.kind == dialect::connect) return finish_connect("{}");
    http::header_list trailers;
    trailers.add("grpc-status", "0");
    finish_grpc(std::move(trailers));
  }

 private:
  const char* compression_header() const {
    return type_.kind == dialect::connect ? "connect-content-encoding" : "grpc-encoding";
  }

  /// Returns null at the end of the body.
  task<message_ptr> read_frame() {
    if (type_.kind == dialect::grpc && request_.head().version != http::version::http_2)
      throw request_failure(
          505, {code::unimplemented, "gRPC requires HTTP/2; make the proxy forward HTTP/2, or use gRPC-Web"});
    const bool may_be_compressed = is_gzip_declared(compression_header());
    const auto header = co_await body_.read_prefix(length_prefix_bytes);
    if (header.empty()) co_return nullptr;
    const auto flags = static_cast<unsigned char>(header[0]);
    if (header.size() < length_prefix_bytes || (flags != 0 && flags != compressed_flag))
      throw request_failure(
          error{code::internal, "the request body does not consist of length-prefixed messages"});
    if (flags == compressed_flag && !may_be_compressed)
      throw request_failure(error{code::internal, std::string("a message is compressed, but the header ") +
                                                      compression_header() + " names no compression"});
    std::size_t size = 0;
    for (const char byte : std::string_view(header).substr(1))
      size = size << 8 | static_cast<unsigned char>(byte);
    auto message = co_await body_.read_exactly(size);
    if (flags == compressed_flag && size > 0) {
      auto decompressing = body_.decompress(std::move(message));
      message = co_await std::move(decompressing);
    }
    co_return std::make_shared<const std::string>(std::move(message));
  }

  http::header_list response_headers(http::header_list headers) const {
    headers.add("content-type", std::string(type_.name));
    headers.add(type_.kind == dialect::connect ? "connect-accept-encoding" : "grpc-accept-encoding", "gzip");
    if (framing().uses_gzip) headers.add(compression_header(), "gzip");
    if (type_.kind != dialect::grpc)
      headers.add("x-accel-buffering", "no");  // see `json_protocol::start_stream`
    return headers;
  }

  void finish_grpc(http::header_list trailers) {
    if (type_.kind == dialect::grpc) return request_.finish(std::move(trailers));
    std::string text;
    for (const auto& [name, value] : trailers) text += name + ": " + value + "\r\n";
    request_.write(framing().frame(grpc_web_trailers_flag, std::move(text)));
    request_.finish();
  }

  void finish_connect(std::string json) {
    request_.write(framing().frame(connect_end_flag, std::move(json)));
    request_.finish();
  }

  void send_failure(const request_failure& failure) override {
    if (type_.kind == dialect::grpc && !request_.has_response_started()) {
      if (request_.head().version != http::version::http_2) return request_.send(error_reply(failure));
      // A "trailers-only" response, so that the client's retry policy may apply.
      request_.start_stream(response_headers(grpc_trailers(failure)));
      return request_.finish();
    }
    if (!request_.has_response_started()) start_stream();
    if (type_.kind == dialect::connect)
      return finish_connect("{\"error\":" + error_reply(failure).body + "}");
    finish_grpc(grpc_trailers(failure));
  }

  const framed_content_type& type_;
  message_ptr first_message_;  // holds the parameters of a request stream, and possibly its first item
};

}  // namespace

std::unique_ptr<call_protocol> make_framed_protocol(client_request& request, std::string_view media_type,
                                                    const options& config) {
  const auto* const type = std::ranges::find(framed_content_types, media_type, &framed_content_type::name);
  if (type == framed_content_types.end()) return nullptr;
  return std::make_unique<framed_protocol>(request, *type, config);
}

http::header_list grpc_trailers(const request_failure& failure) {
  const auto& cause = failure.cause;
  // A failure must never look like a success, and clients know only the standard codes.
  const auto status =
      cause.code == code::ok ? code::unknown : code_from_wire(static_cast<std::uint16_t>(cause.code));
  auto message = to_status_message(cause.message);
  auto details = failure.details.empty() ? "" : protobuf::encode_status(status, message, failure.details);
  if (details.size() > max_status_details_bytes) {
    message += " (the error's details were left out, because they exceed " +
               std::to_string(max_status_details_bytes) + " bytes)";
    details.clear();
  }
  http::header_list trailers;
  trailers.add("grpc-status", std::to_string(static_cast<unsigned>(status)));
  trailers.add("grpc-message", percent_encode(message));
  if (!details.empty()) trailers.add("grpc-status-details-bin", encode_unpadded_base64(details));
  if (!cause.call_id.empty()) trailers.add("troupe-call-id", cause.call_id);
  return trailers;
}

}  // namespace troupe::gateway
