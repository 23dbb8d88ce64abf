#include "gateway/http/responder.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "gateway/client_connection.hpp"

namespace troupe::gateway {

namespace {

constexpr std::array<std::pair<unsigned, const char*>, 19> reason_phrases = {{
    {200, "OK"},
    {204, "No Content"},
    {400, "Bad Request"},
    {401, "Unauthorized"},
    {403, "Forbidden"},
    {404, "Not Found"},
    {405, "Method Not Allowed"},
    {408, "Request Timeout"},
    {409, "Conflict"},
    {413, "Content Too Large"},
    {415, "Unsupported Media Type"},
    {421, "Misdirected Request"},
    {429, "Too Many Requests"},
    {431, "Request Header Fields Too Large"},
    {499, "Client Closed Request"},
    {500, "Internal Server Error"},
    {501, "Not Implemented"},
    {503, "Service Unavailable"},
    {504, "Gateway Timeout"},
}};

kj::StringPtr reason_phrase(unsigned status) {
  const auto* const found = std::find_if(reason_phrases.begin(), reason_phrases.end(),
                                         [&](const auto& entry) { return entry.first == status; });
  return found == reason_phrases.end() ? "Error" : found->second;
}

}  // namespace

kj::HttpHeaders responder::cors_headers() const {
  kj::HttpHeaders headers(table_);
  if (cors_.origin.empty()) return headers;
  headers.set(names_.allow_origin, kj::heapString(cors_.origin.data(), cors_.origin.size()));
  if (cors_.allows_cookies) headers.add("Access-Control-Allow-Credentials", "true");
  headers.add("Access-Control-Expose-Headers", "Retry-After");
  headers.set(names_.vary, "Origin");
  return headers;
}

kj::Promise<void> responder::send(reply content) const {
  if (const auto bytes = content.body.size(); memory_ && !memory_->try_resize(bytes))
    content =
        error_reply(buffers_full_error(bytes, "the request was executed, but its response was dropped"));
  auto headers = cors_headers();
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, content.content_type);
  // Browsers may load only the gateway's own scripts and styles, and must not embed its pages in a frame.
  headers.set(names_.content_security_policy,
              "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
  headers.set(names_.content_type_options, "nosniff");
  // A response may depend on the client's credentials, which a cache in front of the gateway does not
  // compare.
  headers.set(names_.cache_control, "no-store");
  if (content.status == 401) headers.set(names_.www_authenticate, "Bearer");
  if (content.retry_after > duration::zero())
    headers.add("Retry-After", kj::str(std::chrono::ceil<std::chrono::seconds>(content.retry_after).count()));
  auto body_stream =
      response_.send(content.status, reason_phrase(content.status), headers, content.body.size());
  auto body = kj::heap<std::string>(std::move(content.body));
  auto written = body_stream->write(body->data(), body->size());
  return written.attach(kj::mv(body_stream), kj::mv(body), std::shared_ptr(memory_));
}

kj::Promise<void> responder::send_preflight() const {
  auto headers = cors_headers();
  headers.set(names_.allow_methods, "GET, POST");
  // Allow the headers that Connect clients and resuming event streams send. The Troupe-Meta-* headers are
  // left out, because they are meant for non-browser clients, which CORS does not restrict.
  headers.set(names_.allow_headers,
              "Authorization, Content-Type, Connect-Protocol-Version, Connect-Timeout-Ms, Last-Event-ID, "
              "Idempotency-Key, traceparent, tracestate, baggage");
  headers.set(names_.max_age, "7200");
  response_.send(204, reason_phrase(204), headers, std::uint64_t{0});
  return kj::READY_NOW;
}

kj::Own<kj::AsyncOutputStream> responder::start_stream(kj::StringPtr content_type) const {
  auto headers = cors_headers();
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, content_type);
  headers.set(names_.cache_control, "no-store");
  return response_.send(200, reason_phrase(200), headers);
}

}  // namespace troupe::gateway
