// A call as somebody says it over HTTP, by the Connect protocol's conventions for unary JSON calls:
//
//   POST /shop.Cart/get                             with Content-Type: application/json and {"user": "ann"}
//   GET /shop.Cart/get?message=%7B%22user%22...     where the method only reads
//
//   Connect-Timeout-Ms: 250       how long it may take in all; without it, what the interface says
//   Troupe-Meta-Tenant: a         metadata, with the key "tenant"
//   traceparent: 00-...           the trace that it goes on with
//   Accept: text/event-stream     a stream comes as server-sent events, else as lines of JSON
//   Last-Event-ID: 12             one that can be resumed goes on behind that item
//
// Source: https://connectrpc.com/docs/protocol; "Server-sent events" in the HTML standard.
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
#include <troupe/rpc/trace_context.hpp>

#include "gateway/http/reply.hpp"

namespace troupe::gateway {

/// The headers that are read and written, besides those that KJ knows.
struct header_names {
  explicit header_names(kj::HttpHeaderTable::Builder& table);

  kj::HttpHeaderId authorization, authenticate, timeout, traceparent, tracestate, expect, accept, last_event,
      encoding;
  kj::HttpHeaderId origin, allow_origin, allow_methods, allow_headers, max_age, vary, cache, policy, sniffing;
};

/// Empty where it is not said.
std::string_view header(const kj::HttpHeaders& headers, kj::HttpHeaderId which);

struct request {
  enum class verb : std::uint8_t { get, post };
  enum class stream_form : std::uint8_t { lines, events };
  /// `json`: the parameters. The others: items of a stream of them, and the rest is in `message`.
  enum class body_form : std::uint8_t { json, bytes, lines };

  std::string service;
  std::string method;
  verb by = verb::post;
  std::string message;  // in the URL
  body_form body = body_form::json;
  duration timeout{0};  // none: the method's own
  router::metadata metadata;
  rpc::trace_context trace;
  stream_form form = stream_form::lines;
  std::string last_event;
};

/// How a stream is answered: as lines, unless whoever asks takes events.
request::stream_form form_wanted(const kj::HttpHeaders& headers, const header_names& names);

/// Whether its sender waits to be told to go on.
bool withholds_body(const kj::HttpHeaders& headers, const header_names& names);

/// The call, or what to answer instead.
std::variant<request, reply> read_request(kj::HttpMethod verb, kj::StringPtr url,
                                          const kj::HttpHeaders& headers, const header_names& names);

/// Whether "localhost:8080" or "127.0.0.1", as a browser writes its Host, is a name of this gateway. A page
/// whose own name was made to point here has another one.
bool is_own_host(std::string_view host, const std::vector<std::string>& others);

}  // namespace troupe::gateway
