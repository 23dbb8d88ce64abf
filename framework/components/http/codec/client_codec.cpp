#include "http/codec/client_codec.hpp"

#include <boost/beast/http/error.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <utility>

#include <troupe/endpoint.hpp>

#include "base/format_bytes.hpp"
#include "base/url.hpp"

namespace troupe::http {

namespace {

/// It also limits the first line of a chunk and the trailers, which Beast does not.
constexpr std::size_t max_response_header_bytes = 32u << 10;

error response_too_large(const char* part, std::size_t max_bytes) {
  return {code::resource_exhausted,
          std::string("the response's ") + part + " exceeds " + format_bytes(max_bytes)};
}

duration parse_retry_after(boost::beast::string_view header) {
  std::uint32_t seconds = 0;
  std::from_chars(header.data(), header.data() + header.size(), seconds);
  return std::chrono::seconds(seconds);
}

}  // namespace

result<encoded_request> encode_request(const outgoing_request& request) {
  const error invalid{code::invalid_argument,
                      "unsupported URL; use http[s]://HOST[:PORT][/PATH], without a user name or a fragment"};
  const auto url = parse_http_url(request.url);
  if (!url || request.url.find('#') != std::string::npos) return invalid;
  const std::string authority(url->origin.substr(url->origin.find("://") + 3));
  encoded_request encoded{url->origin.starts_with("https://"), authority, ""};
  if (authority.ends_with(']') || authority.find(':') == std::string::npos)
    encoded.host_and_port += encoded.uses_tls ? ":443" : ":80";
  if (authority.find_first_of("@?") != std::string::npos || !split_host_port(encoded.host_and_port))
    return invalid;

  auto& bytes = encoded.bytes;
  bytes.append(request.body ? "POST " : "GET ").append(url->target.empty() ? "/" : url->target);
  bytes.append(" HTTP/1.1\r\nHost: ").append(authority).append("\r\nConnection: close\r\n");
  for (const auto& [name, value] : request.headers)
    bytes.append(name).append(": ").append(value).append("\r\n");
  if (request.body)
    bytes.append("Content-Length: ").append(std::to_string(request.body->size())).append("\r\n");
  bytes.append("\r\n");
  if (request.body) bytes.append(*request.body);
  return encoded;
}

struct response_parser::state : boost::beast::http::response_parser<boost::beast::http::string_body> {
  explicit state(std::size_t max_body_bytes) {
    header_limit(max_response_header_bytes);
    body_limit(max_body_bytes);
  }
};

response_parser::response_parser(std::size_t max_body_bytes)
    : max_body_bytes_(max_body_bytes), state_(std::make_unique<state>(max_body_bytes)) {}

response_parser::~response_parser() = default;

result<std::optional<received_response>> response_parser::parse(std::string_view input) {
  using beast_error = boost::beast::http::error;
  boost::beast::error_code outcome;
  if (input.empty()) {
    if (state_->is_header_done()) state_->put_eof(outcome);
    if (outcome || !state_->is_done())
      return error{code::unavailable, "the server closed the connection before its response was complete"};
  }
  unparsed_ += input;
  while (!outcome && !unparsed_.empty() && !state_->is_done()) {
    // Beast 1.81 fails an assertion if it gets only a part of the shortest chunked body, "0\r\n\r\n".
    if (state_->chunked() && unparsed_.starts_with('0') && unparsed_.size() < 5) break;
    unparsed_.erase(0, state_->put(boost::asio::const_buffer(unparsed_.data(), unparsed_.size()), outcome));
    if (!outcome && state_->is_done() && state_->get().result_int() < 200)
      state_ = std::make_unique<state>(max_body_bytes_);
  }
  if (outcome == beast_error::body_limit) return response_too_large("body", max_body_bytes_);
  if (outcome && outcome != beast_error::need_more && outcome != beast_error::header_limit)
    return error{code::unavailable, "the response is not valid HTTP/1.1 (" + outcome.message() + ")"};
  if (auto& response = state_->get(); state_->is_done())
    return std::optional(received_response{response.result_int(), std::move(response.body()),
                                           parse_retry_after(response["Retry-After"])});
  if (outcome == beast_error::header_limit || unparsed_.size() > max_response_header_bytes)
    return response_too_large("header", max_response_header_bytes);
  return std::optional<received_response>();
}

}  // namespace troupe::http
