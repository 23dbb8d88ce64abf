// Generates an OpenAPI 3.1 document for the JSON API of the exposed services, for use by client generators,
// validators and API browsers.
//
// Every response is valid by the document, and the gateway accepts every request that is valid by it and
// within the gateway's limits.
//
// Source: https://spec.openapis.org/oas/v3.1.0
#pragma once

#include <string>
#include <vector>

#include "gateway/exposed_service.hpp"
#include "gateway/route_table.hpp"

namespace troupe::gateway {

/// The parts of the gateway's configuration that the document describes.
struct openapi_options {
  std::string path_prefix{};  // Such as "/rpc", or empty.
  bool accepts_bearer_token = false;
  std::string cookie{};  // The name of the cookie that holds a JWT, or empty.
  bool requires_client_certificate = false;
  bool allows_anonymous = true;
};

/// Returns the OpenAPI document for `services` as JSON. Bidirectional streaming methods are omitted, because
/// the JSON API does not serve them. Thread-safe. It can take seconds for large schemas, so do not call it on
/// the event loop.
std::string generate_openapi(const std::vector<service_ptr>& services, const openapi_options& options,
                             const route_table* routes = nullptr);

}  // namespace troupe::gateway
