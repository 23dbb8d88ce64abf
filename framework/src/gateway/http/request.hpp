// Parses an HTTP request into a call, following the Connect protocol's conventions for unary JSON calls:
//
//   POST /shop.Cart/get                           with Content-Type: application/json and {"user": "ann"}
//   GET /shop.Cart/get?message=%7B%22user%22...   for read-only methods
//
// These headers are optional:
//
//   Connect-Timeout-Ms: 250     the timeout for the whole call; defaults to the method's timeout
//   Troupe-Meta-Tenant: a       the metadata "tenant", if `gateway.allowed_metadata` lists it
//   Idempotency-Key: 8e03978e   lets a virtual actor recognize a repeated request
//   baggage: k=v                W3C baggage, which becomes the metadata "baggage"
//   traceparent: 00-...         the W3C trace context to continue
//   Accept: text/event-stream   streams results as server-sent events instead of NDJSON
//   Last-Event-ID: 12           resumes a resumable stream after that item
//
// Sources: https://connectrpc.com/docs/protocol; "Server-sent events" in the HTML standard.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <kj/compat/http.h>

#include <troupe/base/time.hpp>
#include <troupe/detail/router/outgoing_call.hpp>
#include <troupe/gateway/interface/options.hpp>
#include <troupe/rpc/trace_context.hpp>

#include "gateway/http/reply.hpp"

namespace troupe::gateway {

/// The IDs of the headers that the gateway reads or writes, other than those built into KJ.
struct header_names {
  explicit header_names(kj::HttpHeaderTable::Builder& table);

  kj::HttpHeaderId authorization, www_authenticate, timeout, traceparent, tracestate, baggage, cookie, expect,
      accept, last_event_id, content_encoding, idempotency_key;
  kj::HttpHeaderId origin, allow_origin, allow_methods, allow_headers, max_age, vary, cache_control,
      content_security_policy, content_type_options;
};

/// Returns the value of a header, or an empty string if the header is absent.
std::string_view header_value(const kj::HttpHeaders& headers, kj::HttpHeaderId id);

struct request {
  enum class http_verb : std::uint8_t { get, post };
  enum class stream_format : std::uint8_t { ndjson, sse };
  /// The content type of the request body. With `json`, the body holds the method's parameters. With `bytes`
  /// or `ndjson`, it holds the items of a client stream, and the other parameters are in `message`.
  enum class body_format : std::uint8_t { json, bytes, ndjson };

  std::string service;
  std::string method;
  http_verb verb = http_verb::post;
  std::string message;  // the parameters from the URL's query, as JSON
  body_format body = body_format::json;
  duration timeout{0};  // zero selects the method's default timeout
  router::metadata metadata;
  rpc::trace_context trace;
  stream_format response_format = stream_format::ndjson;
  std::string last_event_id;
};

/// Returns the format for a streamed response: server-sent events if the client accepts them, or else NDJSON.
request::stream_format accepted_stream_format(const kj::HttpHeaders& headers, const header_names& names);

/// Returns true if the client waits for "100 Continue" before it sends the body.
bool expects_continue(const kj::HttpHeaders& headers, const header_names& names);

/// Parses the request line and headers. Returns the call, or an error response if they are invalid.
std::variant<request, reply> parse_request(kj::HttpMethod verb, kj::StringPtr url,
                                           const kj::HttpHeaders& headers, const header_names& names);

/// Returns an error response if a Troupe-Meta-KEY header sets metadata that clients may not set.
std::optional<reply> check_metadata_headers(const kj::HttpHeaders& headers, const options& config);

/// Returns true if a Host header, such as "localhost:8080", names localhost, a loopback address or one of
/// `allowed_hosts`. In a DNS rebinding attack, the header holds the attacker's domain instead.
bool is_allowed_host(std::string_view host, const std::vector<std::string>& allowed_hosts);

}  // namespace troupe::gateway
