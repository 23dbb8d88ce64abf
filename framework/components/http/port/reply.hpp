// Complete HTTP responses. Errors are JSON, with the code names and HTTP statuses of the Connect protocol.
//
// Source: "Error codes" in https://connectrpc.com/docs/protocol.
#pragma once

#include <string>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe::http {

struct reply {
  unsigned status = 200;
  std::string body;
  const char* content_type = "application/json";  // must have static storage duration
  duration retry_after{0};                        // if positive, it is sent in the Retry-After header
  code error_code = code::ok;                     // for the metrics
};

/// Returns the HTTP status for an error code, between 400 and 599.
unsigned http_status_of(code error_code);

/// Returns a response whose body is an object such as {"code": "not_found", "message": "..."}.
reply error_reply(const error& reason);

}  // namespace troupe::http
