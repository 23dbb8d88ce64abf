// Interprets the path and the headers of a request. The functions do no I/O.
//
// Sources: https://connectrpc.com/docs/protocol; "gRPC over HTTP2" in the gRPC repository; W3C Trace Context
// and Baggage; "Server-sent events" in the HTML standard.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/metadata.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>
#include <troupe/trace_context.hpp>

#include "http/codec/message.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

struct method_path {
  std::string_view service;
  std::string_view method;
};
/// Splits "/SERVICE/METHOD". Returns nullopt for any other path.
std::optional<method_path> parse_method_path(std::string_view path);

/// Removes `prefix` from `path` if it consists of whole segments of `path`.
std::string_view remove_path_prefix(std::string_view path, std::string_view prefix);

/// Returns the type and subtype of the Content-Type header, in lowercase.
std::string media_type_of(const http::header_list& headers);

/// Returns `call_options::timeout`, or `invalid_argument` if its header is malformed.
result<std::optional<duration>> parse_timeout(const http::header_list& headers);

/// What a client can set for a call with headers.
struct call_options {
  std::optional<duration> timeout;  // grpc-timeout or Connect-Timeout-Ms; at most a year
  metadata_list metadata;           // a key may occur several times
  rpc::trace_context trace;         // traceparent
  std::string last_event_id;        // the position after which a resumable stream continues
};

/// Whether a header that `gateway.allowed_metadata` lists is metadata without the prefix Troupe-Meta-.
/// The form Troupe-Meta-KEY is always accepted, and so is a listed standard header such as Authorization.
enum class plain_metadata : bool { ignored, accepted };

/// Returns `invalid_argument` if a header is malformed, or sets metadata that clients may not set.
result<call_options> parse_call_options(const http::header_list& headers, const options& config,
                                        plain_metadata plain);
/// Fails with `invalid_argument` if `metadata` has an idempotency key that is too short to be random. All
/// anonymous clients share their keys, so one that guesses a key would get another's results.
result<void> check_anonymous_key(const metadata_list& metadata);

/// Returns true if the lowercase header `name` sets metadata that `gateway.allowed_metadata` lists.
bool is_metadata_header(std::string_view name, const options& config);

/// Returns true if a Host header, such as "localhost:8080", holds an IP address, a name that cannot be in the
/// public DNS, or one of `allowed_hosts`. In a DNS rebinding attack, it holds the attacker's domain instead.
bool is_allowed_host(std::string_view host, const std::vector<std::string>& allowed_hosts);

}  // namespace troupe::gateway
