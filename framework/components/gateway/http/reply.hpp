// The ways in which a request to the gateway fails, and their JSON responses with error details.
#pragma once

#include <utility>
#include <vector>

#include <troupe/call_error.hpp>
#include <troupe/result.hpp>

#include "gateway/http/base64.hpp"
#include "gateway/protobuf/service_mapping.hpp"
#include "http/port/reply.hpp"
#include "reflection/error_json.hpp"

namespace troupe::gateway {

/// Why a request failed, independent of the protocol that reports it. The gateway's coroutines throw it to
/// end a request.
struct request_failure {
  /// A failure in the gateway itself.
  request_failure(const error& reason) : request_failure(http::http_status_of(reason.code), reason) {}
  /// Use this if HTTP has a more specific status, such as 413 or 415, than the one that the error code maps
  /// to.
  request_failure(unsigned status, error reason) : http_status(status) {
    static_cast<error&>(cause) = std::move(reason);
  }
  /// A failed call. `typed_errors` follow the call's attempts in the error's details.
  request_failure(call_error reason, std::vector<protobuf::error_message> typed_errors)
      : http_status(http::http_status_of(reason.code)),
        cause(std::move(reason)),
        lists_attempts(true),
        details(std::move(typed_errors)) {}

  /// A failure must never look like a success, and clients know only the standard codes.
  code standard_code() const {
    return cause.code == code::ok ? code::unknown : code_from_wire(static_cast<std::uint16_t>(cause.code));
  }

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
inline http::reply error_reply(const request_failure& failure) {
  std::vector<reflection::error_detail> details;
  if (failure.lists_attempts) details.push_back(reflection::attempts_detail(failure.cause));
  for (const auto& detail : failure.details)
    details.push_back({detail.type_name, encode_unpadded_base64(detail.binary), detail.json});
  return {.status = failure.http_status,
          .body = reflection::error_json(failure.cause, details),
          .retry_after = failure.cause.retry_after};
}

}  // namespace troupe::gateway
