#include "gateway/http/request.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <utility>

#include <kj/compat/url.h>
#include <kj/encoding.h>

#include <troupe/base/endpoint.hpp>

#include "base/url.hpp"

namespace troupe::gateway {

namespace {

constexpr std::size_t timeout_digits_max = 10;
constexpr std::string_view metadata_prefix = "troupe-meta-";

std::string_view view(kj::StringPtr text) { return {text.begin(), text.size()}; }

std::string lower(std::string_view text) {
  std::string small(text);
  std::transform(small.begin(), small.end(), small.begin(),
                 [](unsigned char one) { return static_cast<char>(std::tolower(one)); });
  return small;
}

reply bad(std::string text) { return refusal(error{code::invalid_argument, std::move(text)}); }

/// What is not understood is refused: the method would be called without it.
std::optional<reply> read_query(const kj::Url& from, request& into) {
  bool is_base64 = false;
  for (const auto& [name, value] : from.query)
    if (name == "message")
      into.message = view(value);
    else if (name == "base64")
      is_base64 = value == "1";
    else if (name != "connect" && !(name == "encoding" && value == "json") &&
             !(name == "compression" && value == "identity"))
      return bad("'" + std::string(view(name)) +
                 "' in the URL is not understood: parameters go there as ?message=JSON");
  if (!is_base64) return std::nullopt;
  std::replace(into.message.begin(), into.message.end(), '-', '+');
  std::replace(into.message.begin(), into.message.end(), '_', '/');
  const auto bytes = kj::decodeBase64(kj::arrayPtr(into.message.c_str(), into.message.size()));
  if (bytes.hadErrors) return bad("the message in the URL is no base64");
  into.message.assign(bytes.begin(), bytes.end());
  return std::nullopt;
}

bool is_name(std::string_view segment) {
  return !segment.empty() && segment.front() != '.' && segment.find('/') == std::string_view::npos;
}

/// Splits "/SERVICE/METHOD". Nothing is decoded: http_service rejects paths with escapes or dot segments.
bool read_path(std::string_view path, request& into) {
  const auto second = path.find('/', 1);
  if (!path.starts_with('/') || second == std::string_view::npos) return false;
  into.service = path.substr(1, second - 1);
  into.method = path.substr(second + 1);
  return is_name(into.service) && is_name(into.method);
}

std::optional<reply> read_url(kj::StringPtr url, request& into) {
  const auto path = without_query(view(url));
  if (read_path(path, into)) {
    if (path.size() == url.size()) return std::nullopt;
    auto parsed = kj::Url::tryParse(url, kj::Url::HTTP_REQUEST);
    KJ_IF_MAYBE (where, parsed) return read_query(*where, into);
  }
  return refusal(
      error{code::not_found, "there is nothing at " + std::string(url.cStr()) +
                                 ": a method is called by POST /SERVICE/METHOD with its parameters as "
                                 "JSON, such as /shop.Cart/get"});
}

/// A page that another site has shown can send none of these without asking first, as it can a form's.
std::optional<reply> read_type(const kj::HttpHeaders& headers, const header_names& names, request& into) {
  const auto said = lower(header(headers, kj::HttpHeaderId::CONTENT_TYPE));
  const auto type = said.substr(0, said.find(';'));
  if (type == "application/octet-stream")
    into.body = request::body_form::bytes;
  else if (type == "application/x-ndjson")
    into.body = request::body_form::lines;
  else if (type != "application/json")
    return refusal(415,
                   {code::invalid_argument,
                    "the parameters are JSON: send them with the header Content-Type: application/json"});
  const auto packed = lower(header(headers, names.encoding));
  if (!packed.empty() && packed != "identity")
    return refusal(415, {code::unimplemented, "a body is read as it is, without Content-Encoding"});
  return std::nullopt;
}

std::optional<reply> read_headers(const kj::HttpHeaders& headers, const header_names& names, request& into) {
  if (const auto said = header(headers, names.timeout); !said.empty()) {
    std::uint64_t millis = 0;
    const auto [rest, failure] = std::from_chars(said.data(), said.data() + said.size(), millis);
    if (failure != std::errc{} || rest != said.data() + said.size() || said.size() > timeout_digits_max ||
        millis == 0)
      return bad("Connect-Timeout-Ms is '" + std::string(said) +
                 "': it must be a whole number of milliseconds, "
                 "above 0 and of at most 10 digits");
    into.timeout = std::min<duration>(std::chrono::milliseconds(millis), std::chrono::hours(24));
  }
  if (const auto said = header(headers, names.traceparent); !said.empty())
    // One that makes no sense is to be ignored, says W3C.
    into.trace = rpc::trace_context::parse(said).value_or(rpc::trace_context{});
  if (const auto said = header(headers, names.tracestate); into.trace && !said.empty())
    into.metadata.emplace_back(rpc::trace_state_key, said);
  into.form = form_wanted(headers, names);
  into.last_event = header(headers, names.last_event);
  headers.forEach([&](kj::StringPtr name, kj::StringPtr value) {
    const auto prefix = metadata_prefix.size();
    if (name.size() > prefix && lower(view(name).substr(0, prefix)) == metadata_prefix)
      into.metadata.emplace_back(lower(view(name).substr(prefix)), std::string(view(value)));
  });
  return std::nullopt;
}

}  // namespace

std::string_view header(const kj::HttpHeaders& headers, kj::HttpHeaderId which) {
  KJ_IF_MAYBE (value, headers.get(which)) return view(*value);
  return {};
}

header_names::header_names(kj::HttpHeaderTable::Builder& table)
    : authorization(table.add("Authorization")),
      authenticate(table.add("WWW-Authenticate")),
      timeout(table.add("Connect-Timeout-Ms")),
      traceparent(table.add("traceparent")),
      tracestate(table.add("tracestate")),
      expect(table.add("Expect")),
      accept(table.add("Accept")),
      last_event(table.add("Last-Event-ID")),
      encoding(table.add("Content-Encoding")),
      origin(table.add("Origin")),
      allow_origin(table.add("Access-Control-Allow-Origin")),
      allow_methods(table.add("Access-Control-Allow-Methods")),
      allow_headers(table.add("Access-Control-Allow-Headers")),
      max_age(table.add("Access-Control-Max-Age")),
      vary(table.add("Vary")),
      cache(table.add("Cache-Control")),
      policy(table.add("Content-Security-Policy")),
      sniffing(table.add("X-Content-Type-Options")) {}

request::stream_form form_wanted(const kj::HttpHeaders& headers, const header_names& names) {
  const bool events = header(headers, names.accept).find("text/event-stream") != std::string_view::npos;
  return events ? request::stream_form::events : request::stream_form::lines;
}

bool withholds_body(const kj::HttpHeaders& headers, const header_names& names) {
  return lower(header(headers, names.expect)) == "100-continue";
}

std::variant<request, reply> read_request(kj::HttpMethod verb, kj::StringPtr url,
                                          const kj::HttpHeaders& headers, const header_names& names) {
  request made;
  if (verb != kj::HttpMethod::GET && verb != kj::HttpMethod::POST)
    return refusal(405, {code::unimplemented, "a method is called by POST, or by GET where it only reads"});
  made.by = verb == kj::HttpMethod::GET ? request::verb::get : request::verb::post;
  if (auto problem = read_url(url, made)) return *std::move(problem);
  if (made.by == request::verb::post)
    if (auto problem = read_type(headers, names, made)) return *std::move(problem);
  if (auto problem = read_headers(headers, names, made)) return *std::move(problem);
  return made;
}

bool is_own_host(std::string_view host, const std::vector<std::string>& others) {
  const auto end = host.starts_with('[') ? host.find(']') + 1 : host.find(':');
  const auto name = lower(host.substr(0, end));
  if (name == "localhost" || name.ends_with(".localhost")) return true;
  if (const auto numeric = parse_endpoint(name + ":1"); numeric && numeric->is_loopback()) return true;
  return std::find(others.begin(), others.end(), name) != others.end();
}

}  // namespace troupe::gateway
