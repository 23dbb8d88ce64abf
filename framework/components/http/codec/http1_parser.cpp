#include "http/codec/http1_parser.hpp"

#include <algorithm>
#include <boost/beast/http/error.hpp>
#include <limits>
#include <utility>

#include "base/strings.hpp"

namespace troupe::http {

namespace {

using parse_error = boost::beast::http::error;

// Beast 1.81 fails an assertion if it gets an empty chunked body in pieces that are shorter than this.
constexpr std::size_t empty_chunked_body_bytes = std::string_view("0\r\n\r\n").size();

rejection ambiguous_length() {
  return {400,
          "the length of the body is invalid or ambiguous; send either one Content-Length header with a "
          "decimal number, or 'Transfer-Encoding: chunked' in HTTP/1.1"};
}

rejection malformed_chunk() {
  return {400, "the chunked body is malformed; encode it as RFC 9112, section 7.1 describes"};
}

/// Translates an error of Beast. `input` starts with the element that Beast could not parse.
rejection describe_parse_error(const boost::beast::error_code& outcome, std::string_view input) {
  if (outcome == parse_error::bad_content_length || outcome == parse_error::multiple_content_length ||
      outcome == parse_error::bad_transfer_encoding)
    return ambiguous_length();
  if (outcome == parse_error::bad_chunk || outcome == parse_error::bad_chunk_extension)
    return malformed_chunk();
  if (outcome == parse_error::bad_version) {
    // Beast also reports this error for a supported version that is not followed by CRLF.
    const auto line = input.substr(0, input.find_first_of("\r\n"));
    if (!line.ends_with(" HTTP/1.1") && !line.ends_with(" HTTP/1.0"))
      return {505, "the request line has an unsupported HTTP version; use HTTP/1.1 or HTTP/2"};
    return {400, "the request line does not end with CRLF; end each line with CRLF"};
  }
  return {400, "the request is not valid HTTP/1.1 (" + outcome.message() +
                   "); check its syntax, and check that the client uses TLS only if the server does"};
}

/// Checks the headers that determine where the body ends (RFC 9112, section 6).
std::optional<rejection> check_framing(const request_head& request) {
  const auto& headers = request.headers;
  const auto encodings = headers.count("transfer-encoding");
  if (encodings + headers.count("content-length") > 1 ||
      headers.get("content-length").find(',') != std::string_view::npos ||
      (encodings > 0 && request.version == version::http_1_0))
    return ambiguous_length();
  if (encodings > 0 && strings::to_lower(headers.get("transfer-encoding")) != "chunked")
    return rejection{501, "the request has an unsupported Transfer-Encoding; use only 'chunked'"};
  return std::nullopt;
}

}  // namespace

http1_parser::http1_parser(buffered_exchange& destination, std::size_t max_header_bytes)
    : destination_(destination),
      max_header_bytes_(std::min<std::size_t>(max_header_bytes, std::numeric_limits<std::uint32_t>::max())) {
  header_limit(static_cast<std::uint32_t>(max_header_bytes_));
  body_limit(boost::none);
}

std::size_t http1_parser::parse(std::string_view input) {
  input_ = input;
  if (!got_some()) {
    // Some clients send an empty line after a body (RFC 9112, section 2.2).
    while (input_.starts_with("\r\n")) input_.remove_prefix(2);
    if (input_ == "\r") return input.size() - 1;
  }
  while (!input_.empty() && !failure_ && !is_done()) {
    const auto used = parse_step();
    if (used == 0) break;
    input_.remove_prefix(used);
  }
  return input.size() - input_.size();
}

std::size_t http1_parser::parse_step() {
  const bool is_chunk_header = expects_chunk_header_;
  if (is_chunk_header && input_.starts_with('0') && input_.size() < empty_chunked_body_bytes) return 0;
  // Beast limits neither the first line of a chunk nor the trailers.
  const auto visible = is_chunk_header ? input_.substr(0, max_header_bytes_) : input_;
  beast_error outcome;
  const auto used = put(boost::asio::const_buffer(visible.data(), visible.size()), outcome);
  if (!outcome || failure_) return used;
  if (outcome == parse_error::need_more) {
    if (is_chunk_header && visible.size() == max_header_bytes_)
      failure_ = headers_too_large(max_header_bytes_);
  } else if (outcome == parse_error::header_limit) {
    failure_ = headers_too_large(max_header_bytes_);
  } else {
    failure_ = describe_parse_error(outcome, visible);
  }
  return used;
}

std::optional<std::uint64_t> http1_parser::missing_body_bytes() const {
  if (is_done()) return 0;
  if (chunked()) return std::nullopt;
  return *content_length_remaining();
}

void http1_parser::count_header_bytes(std::size_t size, beast_error& outcome) {
  header_bytes_ += size;
  if (header_bytes_ > max_header_bytes_) fail(headers_too_large(max_header_bytes_), outcome);
}

void http1_parser::fail(rejection cause, beast_error& outcome) {
  failure_ = std::move(cause);
  outcome = parse_error::bad_value;  // Any error stops Beast.
}

void http1_parser::on_request_impl(boost::beast::http::verb, beast_text method, beast_text target,
                                   int version_number, beast_error& outcome) {
  auto& request = destination_.mutable_request();
  request.version = version_number == 10 ? version::http_1_0 : version::http_1_1;
  request.method.assign(method.data(), method.size());
  request.target.assign(target.data(), target.size());
  count_header_bytes(method.size() + target.size(), outcome);
}

void http1_parser::on_field_impl(boost::beast::http::field, beast_text name, beast_text value,
                                 beast_error& outcome) {
  // `name` points into the input. Beast has already seen the end of the line and the byte after it.
  auto remaining = input_.substr(static_cast<std::size_t>(name.data() - input_.data()));
  const auto line = strings::take_until(remaining, '\r');
  if (remaining.at(1) == ' ' || remaining.at(1) == '\t')
    return fail({400, "a header is folded over several lines; send each header on one line"}, outcome);
  count_header_bytes(line.size() + header_overhead_bytes, outcome);
  if (is_header_done()) return;  // Trailers are dropped.
  destination_.mutable_request().headers.add(strings::to_lower({name.data(), name.size()}),
                                             std::string(value.data(), value.size()));
}

void http1_parser::on_header_impl(beast_error& outcome) {
  auto& request = destination_.mutable_request();
  request.authority = request.headers.get("host");
  if (auto cause = check_framing(request)) return fail(std::move(*cause), outcome);
  if (auto cause = check_request(request)) return fail(std::move(*cause), outcome);
  expects_chunk_header_ = chunked();
  if (!chunked()) request.content_length = content_length().value_or(0);
  header_bytes_ = 0;
  destination_.accept_request();
}

std::size_t http1_parser::on_body_impl(beast_text data, beast_error&) {
  destination_.append_body({data.data(), data.size()});
  return data.size();
}

void http1_parser::on_chunk_header_impl(std::uint64_t size, beast_text extensions, beast_error& outcome) {
  // Beast accepts any byte in a quoted extension, but a proxy could take a line feed for the end of the line.
  if (std::any_of(extensions.begin(), extensions.end(), is_forbidden_in_value))
    return fail(malformed_chunk(), outcome);
  count_header_bytes(extensions.size(), outcome);
  expects_chunk_header_ = size == 0;
}

std::size_t http1_parser::on_chunk_body_impl(std::uint64_t remaining, beast_text data, beast_error&) {
  destination_.append_body({data.data(), data.size()});
  expects_chunk_header_ = remaining == data.size();
  return data.size();
}

}  // namespace troupe::http
