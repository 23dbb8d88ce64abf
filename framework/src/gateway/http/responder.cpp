#include "gateway/http/responder.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "gateway/client_connection.hpp"

namespace troupe::gateway {

namespace {

constexpr std::array<std::pair<unsigned, const char*>, 19> reasons = {{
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

kj::StringPtr reason_of(unsigned status) {
  const auto* const found =
      std::find_if(reasons.begin(), reasons.end(), [&](const auto& each) { return each.first == status; });
  return found == reasons.end() ? "Error" : found->second;
}

}  // namespace

kj::HttpHeaders responder::headers() const {
  kj::HttpHeaders made(table_);
  if (origin_.empty()) return made;
  made.set(names_.allow_origin, kj::heapString(origin_.data(), origin_.size()));
  made.set(names_.vary, "Origin");
  return made;
}

kj::Promise<void> responder::say(reply what) const {
  if (const auto bytes = what.body.size(); memory_ && !memory_->try_resize(bytes))
    what = refusal(buffers_full(bytes, "the request was executed, but its response was dropped"));
  auto shown = headers();
  shown.set(kj::HttpHeaderId::CONTENT_TYPE, what.type);
  // For browsers: a page of this gateway runs its own scripts alone, and nobody else's page shows it.
  shown.set(names_.policy, "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
  shown.set(names_.sniffing, "nosniff");
  if (what.status == 401) shown.set(names_.authenticate, "Bearer");
  auto out = to_.send(what.status, reason_of(what.status), shown, what.body.size());
  auto body = kj::heap<std::string>(std::move(what.body));
  auto written = out->write(body->data(), body->size());
  return written.attach(kj::mv(out), kj::mv(body), std::shared_ptr(memory_));
}

kj::Promise<void> responder::allow_call() const {
  auto shown = headers();
  shown.set(names_.allow_methods, "GET, POST");
  // Those of Connect's own clients; metadata is for programs, which need not ask.
  shown.set(
      names_.allow_headers,
      "Authorization, Content-Type, Connect-Protocol-Version, Connect-Timeout-Ms, traceparent, tracestate");
  shown.set(names_.max_age, "7200");
  to_.send(204, reason_of(204), shown, std::uint64_t{0});
  return kj::READY_NOW;
}

kj::Own<kj::AsyncOutputStream> responder::open(kj::StringPtr type) const {
  auto shown = headers();
  shown.set(kj::HttpHeaderId::CONTENT_TYPE, type);
  shown.set(names_.cache, "no-store");
  return to_.send(200, reason_of(200), shown);
}

}  // namespace troupe::gateway
