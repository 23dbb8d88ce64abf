#include "http/port/reply.hpp"

#include "base/error_body.hpp"

namespace troupe::http {

unsigned http_status_of(code error_code) {
  switch (error_code) {
    case code::cancelled:
      return 499;
    case code::invalid_argument:
    case code::failed_precondition:
    case code::out_of_range:
      return 400;
    case code::unauthenticated:
      return 401;
    case code::permission_denied:
      return 403;
    case code::not_found:
      return 404;
    case code::already_exists:
    case code::aborted:
      return 409;
    case code::resource_exhausted:
      return 429;
    case code::unimplemented:
      return 501;
    case code::unavailable:
      return 503;
    case code::deadline_exceeded:
      return 504;
    case code::ok:
    case code::unknown:
    case code::internal:
    case code::data_loss:
      break;
  }
  return 500;
}

reply error_reply(const error& reason) {
  return {
      .status = http_status_of(reason.code), .body = error_body(reason).text(), .error_code = reason.code};
}

}  // namespace troupe::http
