#include "gateway/http/request.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <utility>

#include <kj/compat/url.h>
#include <kj/encoding.h>

#include <troupe/base/endpoint.hpp>

#include "base/glob.hpp"
#include "base/url.hpp"
#include "gateway/jwt/jwt_verifier.hpp"

namespace troupe::gateway {

namespace {

constexpr std::size_t max_timeout_digits = 10;
constexpr std::string_view metadata_prefix = "troupe-meta-";
constexpr std::size_t max_baggage_bytes = 8192;  // the limit in the W3C Baggage specification

std::string_view to_view(kj::StringPtr text) { return {text.begin(), text.size()}; }

std::string to_lower(std::string_view text) {
  std::string lowered(text);
  std::transform(lowered.begin(), lowered.end(), lowered.begin(),
                 [](unsigned char character) { return static_cast<char>(std::tolower(character)); });
  return lowered;
}

/// Returns KEY, in lowercase, for the header name "Troupe-Meta-KEY". Returns an empty string for other names.
std::string metadata_key(kj::StringPtr header_name) {
  const auto name = to_view(header_name);
  if (name.size() <= metadata_prefix.size() ||
      to_lower(name.substr(0, metadata_prefix.size())) != metadata_prefix)
    return {};
  return to_lower(name.substr(metadata_prefix.size()));
}

reply bad_request(std::string message) {
  return error_reply(error{code::invalid_argument, std::move(message)});
}

/// Parses the URL's query into `parsed.message`. Returns an error response for an unknown query parameter,
/// because ignoring it could call the method without an argument that the client meant to pass.
std::optional<reply> parse_query(const kj::Url& url, request& parsed) {
  bool is_base64 = false;
  for (const auto& [name, value] : url.query)
    if (name == "message")
      parsed.message = to_view(value);
    else if (name == "base64")
      is_base64 = value == "1";
    else if (name != "connect" && !(name == "encoding" && value == "json") &&
             !(name == "compression" && value == "identity"))
      return bad_request("unknown query parameter '" + std::string(to_view(name)) +
                         "'; pass the method's parameters as ?message=JSON");
  if (!is_base64) return std::nullopt;
  std::replace(parsed.message.begin(), parsed.message.end(), '-', '+');
  std::replace(parsed.message.begin(), parsed.message.end(), '_', '/');
  const auto bytes = kj::decodeBase64(kj::arrayPtr(parsed.message.c_str(), parsed.message.size()));
  if (bytes.hadErrors) return bad_request("the query parameter 'message' is not valid base64");
  parsed.message.assign(bytes.begin(), bytes.end());
  return std::nullopt;
}

bool is_valid_segment(std::string_view segment) {
  return !segment.empty() && segment.front() != '.' && segment.find('/') == std::string_view::npos;
}

/// Splits "/SERVICE/METHOD". No decoding is needed, because `http_service` rejects paths with escapes or dot
/// segments.
bool parse_path(std::string_view path, request& parsed) {
  const auto separator = path.find('/', 1);
  if (!path.starts_with('/') || separator == std::string_view::npos) return false;
  parsed.service = path.substr(1, separator - 1);
  parsed.method = path.substr(separator + 1);
  return is_valid_segment(parsed.service) && is_valid_segment(parsed.method);
}

std::optional<reply> parse_url(kj::StringPtr url, request& parsed) {
  const auto path = without_query(to_view(url));
  if (parse_path(path, parsed)) {
    if (path.size() == url.size()) return std::nullopt;
    auto maybe_url = kj::Url::tryParse(url, kj::Url::HTTP_REQUEST);
    KJ_IF_MAYBE (valid_url, maybe_url) return parse_query(*valid_url, parsed);
  }
  return error_reply(error{
      code::not_found,
      "no route matches " + std::string(url.cStr()) +
          "; to call a method, POST its parameters as JSON to /SERVICE/METHOD, such as /shop.Cart/get"});
}

/// Sets `parsed.body` from the Content-Type header, or returns an error response. Only types that require a
/// CORS preflight are accepted, because those that an HTML form can send would allow cross-site request
/// forgery.
std::optional<reply> parse_content_type(const kj::HttpHeaders& headers, const header_names& names,
                                        request& parsed) {
  const auto content_type = to_lower(header_value(headers, kj::HttpHeaderId::CONTENT_TYPE));
  const auto media_type = content_type.substr(0, content_type.find(';'));
  if (media_type == "application/octet-stream")
    parsed.body = request::body_format::bytes;
  else if (media_type == "application/x-ndjson")
    parsed.body = request::body_format::ndjson;
  else if (media_type != "application/json")
    return error_reply(415, {code::invalid_argument,
                             "missing or unsupported Content-Type; send the parameters as JSON with "
                             "Content-Type: application/json"});
  const auto encoding = to_lower(header_value(headers, names.content_encoding));
  if (!encoding.empty() && encoding != "identity")
    return error_reply(
        415, {code::unimplemented, "Content-Encoding is not supported; send the body uncompressed"});
  return std::nullopt;
}

std::optional<reply> parse_headers(const kj::HttpHeaders& headers, const header_names& names,
                                   request& parsed) {
  if (const auto timeout = header_value(headers, names.timeout); !timeout.empty()) {
    std::uint64_t millis = 0;
    const auto [digits_end, parse_error] =
        std::from_chars(timeout.data(), timeout.data() + timeout.size(), millis);
    if (parse_error != std::errc{} || digits_end != timeout.data() + timeout.size() ||
        timeout.size() > max_timeout_digits || millis == 0)
      return bad_request("invalid Connect-Timeout-Ms '" + std::string(timeout) +
                         "'; it must be a positive whole number of milliseconds with at most 10 digits");
    parsed.timeout = std::min<duration>(std::chrono::milliseconds(millis), std::chrono::hours(24));
  }
  if (const auto traceparent = header_value(headers, names.traceparent); !traceparent.empty())
    // W3C Trace Context requires an invalid header to be ignored.
    parsed.trace = rpc::trace_context::parse(traceparent).value_or(rpc::trace_context{});
  if (const auto tracestate = header_value(headers, names.tracestate); parsed.trace && !tracestate.empty())
    parsed.metadata.emplace_back(rpc::trace_state_key, tracestate);
  if (const auto baggage = header_value(headers, names.baggage); baggage.size() > max_baggage_bytes)
    return bad_request("the header baggage exceeds " + std::to_string(max_baggage_bytes) +
                       " bytes; send less");
  else if (!baggage.empty())
    parsed.metadata.emplace_back("baggage", baggage);
  if (const auto key = header_value(headers, names.idempotency_key); !key.empty())
    parsed.metadata.emplace_back(rpc::idempotency_key_metadata, key);
  parsed.response_format = accepted_stream_format(headers, names);
  parsed.last_event_id = header_value(headers, names.last_event_id);
  headers.forEach([&](kj::StringPtr name, kj::StringPtr value) {
    if (auto key = metadata_key(name); !key.empty())
      parsed.metadata.emplace_back(std::move(key), to_view(value));
  });
  return std::nullopt;
}

}  // namespace

std::string_view header_value(const kj::HttpHeaders& headers, kj::HttpHeaderId id) {
  KJ_IF_MAYBE (value, headers.get(id)) return to_view(*value);
  return {};
}

header_names::header_names(kj::HttpHeaderTable::Builder& table)
    : authorization(table.add("Authorization")),
      www_authenticate(table.add("WWW-Authenticate")),
      timeout(table.add("Connect-Timeout-Ms")),
      traceparent(table.add("traceparent")),
      tracestate(table.add("tracestate")),
      baggage(table.add("baggage")),
      cookie(table.add("Cookie")),
      expect(table.add("Expect")),
      accept(table.add("Accept")),
      last_event_id(table.add("Last-Event-ID")),
      content_encoding(table.add("Content-Encoding")),
      idempotency_key(table.add("Idempotency-Key")),
      origin(table.add("Origin")),
      allow_origin(table.add("Access-Control-Allow-Origin")),
      allow_methods(table.add("Access-Control-Allow-Methods")),
      allow_headers(table.add("Access-Control-Allow-Headers")),
      max_age(table.add("Access-Control-Max-Age")),
      vary(table.add("Vary")),
      cache_control(table.add("Cache-Control")),
      content_security_policy(table.add("Content-Security-Policy")),
      content_type_options(table.add("X-Content-Type-Options")) {}

request::stream_format accepted_stream_format(const kj::HttpHeaders& headers, const header_names& names) {
  const bool accepts_sse =
      header_value(headers, names.accept).find("text/event-stream") != std::string_view::npos;
  return accepts_sse ? request::stream_format::sse : request::stream_format::ndjson;
}

bool expects_continue(const kj::HttpHeaders& headers, const header_names& names) {
  return to_lower(header_value(headers, names.expect)) == "100-continue";
}

std::variant<request, reply> parse_request(kj::HttpMethod verb, kj::StringPtr url,
                                           const kj::HttpHeaders& headers, const header_names& names) {
  request parsed;
  if (verb != kj::HttpMethod::GET && verb != kj::HttpMethod::POST)
    return error_reply(
        405, {code::unimplemented, "unsupported HTTP method; use POST, or GET for a read-only method"});
  parsed.verb = verb == kj::HttpMethod::GET ? request::http_verb::get : request::http_verb::post;
  if (auto rejection = parse_url(url, parsed)) return *std::move(rejection);
  if (parsed.verb == request::http_verb::post)
    if (auto rejection = parse_content_type(headers, names, parsed)) return *std::move(rejection);
  if (auto rejection = parse_headers(headers, names, parsed)) return *std::move(rejection);
  return parsed;
}

std::optional<reply> check_metadata_headers(const kj::HttpHeaders& headers, const options& config) {
  std::optional<reply> rejection;
  headers.forEach([&](kj::StringPtr name, kj::StringPtr) {
    const auto key = metadata_key(name);
    if (key.empty() || rejection) return;
    const auto allows_key = [&](const std::string& pattern) { return glob_matches(to_lower(pattern), key); };
    const auto problem = "clients may not set the metadata '" + key + "'";
    if (is_set_from_claim(key, config.jwt))
      rejection = bad_request(problem + ", which comes from the token; remove the header " + name.cStr());
    else if (std::ranges::none_of(config.allowed_metadata, allows_key))
      rejection = bad_request(problem + "; remove the header " + name.cStr() +
                              ", or add the key to gateway.allowed_metadata");
  });
  return rejection;
}

bool is_allowed_host(std::string_view host, const std::vector<std::string>& allowed_hosts) {
  const auto name_end = host.starts_with('[') ? host.find(']') + 1 : host.find(':');
  const auto name = to_lower(host.substr(0, name_end));
  if (name == "localhost" || name.ends_with(".localhost")) return true;
  if (const auto numeric = parse_endpoint(name + ":1"); numeric && numeric->is_loopback()) return true;
  return std::ranges::any_of(allowed_hosts, [&](const auto& allowed) { return to_lower(allowed) == name; });
}

}  // namespace troupe::gateway
