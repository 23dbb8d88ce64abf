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

}  // namespace troupe::gateway
