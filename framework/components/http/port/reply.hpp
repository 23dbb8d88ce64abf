// Complete HTTP responses. Errors are JSON, with the code names and HTTP statuses of the Connect protocol.
//
// Source: "Error codes" in https://connectrpc.com/docs/protocol.
#pragma once

#include <string>
#include <utility>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "http/port/error_body.hpp"

namespace troupe::http {

struct reply {
  unsigned status = 200;
  std::string body;
  const char* content_type = "application/json";  // must stay valid until the reply is sent
  duration retry_after{0};                        // if positive, it is sent in the Retry-After header
  code error_code = code::ok;                     // for the metrics
};

/// Returns the HTTP status for an error code, between 400 and 599.
inline unsigned http_status_of(code error_code) {
  using enum code;
  constexpr std::pair<code, unsigned> statuses[] = {
      {invalid_argument, 400},   {failed_precondition, 400}, {out_of_range, 400},   {unauthenticated, 401},
      {permission_denied, 403},  {not_found, 404},           {already_exists, 409}, {aborted, 409},
      {resource_exhausted, 429}, {cancelled, 499},           {unimplemented, 501},  {unavailable, 503},
      {deadline_exceeded, 504}};
  for (const auto& [listed, status] : statuses)
    if (listed == error_code) return status;
  return 500;
}

/// Returns a response whose body is an object such as {"code": "not_found", "message": "..."}.
inline reply error_reply(const error& reason) {
  return {
      .status = http_status_of(reason.code), .body = error_body(reason).text(), .error_code = reason.code};
}

}  // namespace troupe::http
