#include "http/port/reply.hpp"

#include <utility>

#include "base/error_body.hpp"

namespace troupe::http {

unsigned http_status_of(code error_code) {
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

reply error_reply(const error& reason) {
  return {
      .status = http_status_of(reason.code), .body = error_body(reason).text(), .error_code = reason.code};
}

}  // namespace troupe::http
