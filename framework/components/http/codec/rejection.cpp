#include "http/codec/rejection.hpp"

#include "base/format_bytes.hpp"
#include "base/strings.hpp"

namespace troupe::http {

rejection headers_too_large(std::size_t max_header_bytes) {
  return {431, "the request's headers are larger than " + format_bytes(max_header_bytes) +
                   "; send fewer or shorter headers"};
}

std::optional<rejection> check_request(const request_head& request) {
  if (request.method == "CONNECT")
    return rejection{501, "this server is not a proxy and does not support CONNECT; send requests directly"};
  if (!request.target.starts_with('/') && !(request.target == "*" && request.method == "OPTIONS"))
    return rejection{400, "the request target does not start with '/'; send only the path and the query"};
  const auto hosts = request.headers.count("host");
  if (hosts > 1 ||
      (hosts == 1 && strings::to_lower(request.headers.get("host")) != strings::to_lower(request.authority)))
    return rejection{400, "the request names more than one host; send a single Host header"};
  if (request.authority.empty() && request.version != version::http_1_0)
    return rejection{400, "the request names no host; send a Host header"};
  return std::nullopt;
}

}  // namespace troupe::http
