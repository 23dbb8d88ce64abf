#include "gateway/http/call_protocol.hpp"

#include "gateway/grpc/framed_protocol.hpp"
#include "gateway/http/json_protocol.hpp"
#include "gateway/http/request_headers.hpp"

namespace troupe::gateway {

void call_protocol::fail(const request_failure& failure) {
  if (request_.outcome().has_ended) return;
  request_.outcome().error_code = failure.cause.code;
  request_.renew_memory();
  if (!request_.is_admitted() && !request_.admit(slot::other)) return request_.refuse();
  request_.exchange().allow_stalls(false);
  send_failure(failure);
}

bool call_protocol::is_gzip_declared(std::string_view name) const {
  const auto compression = http::to_lower(request_.header(name));
  if (compression.empty() || compression == "identity") return false;
  if (compression == "gzip") return true;
  throw request_failure(415, {code::unimplemented, "unsupported " + std::string(name) + " '" + compression +
                                                       "'; use gzip, or send the request uncompressed"});
}

std::unique_ptr<call_protocol> select_protocol(client_request& request, std::string_view path,
                                               const options& config) {
  auto media_type = media_type_of(request.head().headers);
  if (request.head().method == "POST")
    if (auto framed = make_framed_protocol(request, media_type, config)) return framed;
  // Cap'n Proto requires a method's name to start in lowercase, and its gRPC name starts in uppercase.
  if (const auto target = parse_method_path(path);
      target && target->method[0] >= 'A' && target->method[0] <= 'Z')
    return std::make_unique<connect_unary_protocol>(request, std::move(media_type), config);
  return std::make_unique<json_protocol>(request, std::move(media_type), config);
}

}  // namespace troupe::gateway
