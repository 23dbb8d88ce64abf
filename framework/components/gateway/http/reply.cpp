#include "gateway/http/reply.hpp"

#include <string>
#include <vector>

#include "gateway/http/base64.hpp"
#include "reflection/error_json.hpp"

namespace troupe::gateway {

http::reply error_reply(const request_failure& failure) {
  std::vector<reflection::error_detail> details;
  if (failure.lists_attempts) details.push_back(reflection::attempts_detail(failure.cause));
  for (const auto& detail : failure.details)
    details.push_back({detail.type_name, encode_unpadded_base64(detail.binary), detail.json});
  return {.status = failure.http_status,
          .body = reflection::error_json(failure.cause, details),
          .retry_after = failure.cause.retry_after};
}

http::reply error_reply(const call_error& failure,
                        const std::optional<reflection::json_details>& typed_error) {
  return {.status = http::http_status_of(failure.code),
          .body = reflection::call_error_json(failure, typed_error),
          .retry_after = failure.retry_after};
}

}  // namespace troupe::gateway
