// The gateway's complete HTTP responses, and the ways in which a request fails. Errors are JSON, with the
// code names and HTTP statuses of the Connect protocol.
//
// Source: "Error codes" in https://connectrpc.com/docs/protocol.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/call_error.hpp>
#include <troupe/reflection/json.hpp>
#include <troupe/result.hpp>

#include "gateway/protobuf/service_mapping.hpp"

namespace troupe::gateway {

struct reply {
  unsigned status = 200;
  std::string body;
  const char* content_type = "application/json";  // must have static storage duration
  duration retry_after{0};                        // if positive, it is sent in the Retry-After header
};

/// Returns the Connect name of an error code, such as "deadline_exceeded".
std::string connect_code_name(code error_code);
/// Returns the HTTP status for an error code, between 400 and 599.
unsigned http_status_of(code error_code);

/// Why a request failed, independent of the protocol that reports it. The gateway's coroutines throw it to
/// end a request.
struct request_failure {
  /// A failure in the gateway itself.
  request_failure(const error& reason) : request_failure(http_status_of(reason.code), reason) {}
  /// Use this if HTTP has a more specific status, such as 413 or 415, than the one that the error code maps
  /// to.
  request_failure(unsigned status, error reason) : http_status(status) {
    static_cast<error&>(cause) = std::move(reason);
  }
  /// A failed call. `typed_errors` follow the call's attempts in the error's details.
  request_failure(call_error reason, std::vector<protobuf::error_message> typed_errors)
      : http_status(http_status_of(reason.code)),
        cause(std::move(reason)),
        lists_attempts(true),
        details(std::move(typed_errors)) {}

  unsigned http_status;
  call_error cause;
  bool lists_attempts = false;  // in the details of a JSON error
  std::vector<protobuf::error_message> details;
};

/// Returns the value of `outcome`, or throws its error as a `request_failure`.
template <class T>
T value_or_fail(result<T> outcome) {
  if (!outcome) throw request_failure(outcome.error());
  return *std::move(outcome);
}
inline void succeed_or_fail(const result<void>& outcome) {
  if (!outcome) throw request_failure(outcome.error());
}

/// Returns an error response with a body such as {"code": "not_found", "message": "..."}. With
/// `lists_attempts`, its first detail has the call ID and each attempt.
reply error_reply(const request_failure& failure);
/// Returns the error response for a failed call of the JSON API.
reply error_reply(const call_error& failure, const std::optional<reflection::json_details>& typed_error);

}  // namespace troupe::gateway
