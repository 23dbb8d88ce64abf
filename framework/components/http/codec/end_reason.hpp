// Why a request or a connection has ended. It is the label `reason` of the gateway's metrics, and
// framework/docs/reference/metrics.md describes each value.
//
// Source: Envoy's response flags.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::http {

enum class end_reason : std::uint8_t {
  completed,
  upstream,  // The call was forwarded, and has failed.

  // The client is the cause.
  client_left,
  slow_client,
  idle,
  tls_handshake,
  malformed,
  too_large,
  invalid_request,
  no_route,
  unauthenticated,
  denied,

  // The server is the cause.
  request_limit,
  stream_limit,
  memory_limit,
  connection_limit,
  evicted,
  overloaded,
  draining,
  no_replica,
  authenticator,
  timeout,
  internal,
};

inline constexpr std::array end_reason_names{
    "completed",        "upstream",  "client_left",   "slow_client",     "idle",
    "tls_handshake",    "malformed", "too_large",     "invalid_request", "no_route",
    "unauthenticated",  "denied",    "request_limit", "stream_limit",    "memory_limit",
    "connection_limit", "evicted",   "overloaded",    "draining",        "no_replica",
    "authenticator",    "timeout",   "internal"};
static_assert(end_reason_names.size() == static_cast<std::size_t>(end_reason::internal) + 1);

inline std::string_view name_of(end_reason reason) {
  return end_reason_names.at(static_cast<std::size_t>(reason));
}

}  // namespace troupe::http
