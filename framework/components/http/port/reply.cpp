#include "http/port/reply.hpp"

#include <algorithm>
#include <cctype>

namespace troupe::http {

std::string connect_code_name(code error_code) {
  if (error_code == code::cancelled) return "canceled";
  auto name = to_string(code_from_wire(static_cast<std::uint16_t>(error_code)));
  std::transform(name.begin(), name.end(), name.begin(),
                 [](unsigned char character) { return static_cast<char>(std::tolower(character)); });
  return name;
}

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

json_object error_body(const error& reason) {
  json_object body;
  body.add("code", connect_code_name(reason.code)).add("message", reason.message);
  return body;
}

reply error_reply(const error& reason) { return {http_status_of(reason.code), error_body(reason).text()}; }

}  // namespace troupe::http
