#include "http/port/request_outcome.hpp"

namespace troupe::http {

namespace {

constexpr unsigned client_closed_request = 499;  // as in nginx

/// Returns the code for a request that its session has cut short.
code code_of_interruption(end_reason reason) {
  switch (reason) {
    case end_reason::client_left:
      return code::cancelled;
    case end_reason::slow_client:
      return code::deadline_exceeded;
    case end_reason::malformed:
      return code::invalid_argument;
    case end_reason::too_large:
      return code::resource_exhausted;
    case end_reason::internal:
      return code::internal;
    default:
      return code::unavailable;  // gRPC clients report this for REFUSED_STREAM or a lost connection.
  }
}

end_reason reason_of_code(code error_code) {
  switch (error_code) {
    case code::invalid_argument:
    case code::failed_precondition:
    case code::out_of_range:
      return end_reason::invalid_request;
    case code::not_found:
    case code::unimplemented:
      return end_reason::no_route;
    case code::unauthenticated:
      return end_reason::unauthenticated;
    case code::permission_denied:
      return end_reason::denied;
    case code::resource_exhausted:
      return end_reason::memory_limit;
    case code::unavailable:
      return end_reason::no_replica;
    case code::deadline_exceeded:
      return end_reason::timeout;
    default:
      return end_reason::internal;
  }
}

}  // namespace

void request_outcome::settle(unsigned final_status, end_reason session_reason) {
  status =
      final_status == 0 && session_reason == end_reason::client_left ? client_closed_request : final_status;
  if (error_code == code::ok) {
    reason = session_reason;
    if (reason != end_reason::completed)
      error_code = code_of_interruption(reason);
    else if (status >= 400)
      error_code = code::unknown;
  }
  if (error_code != code::ok && reason == end_reason::completed) reason = reason_of_code(error_code);
}

}  // namespace troupe::http
