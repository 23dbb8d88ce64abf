// Generates an OpenAPI 3.1 document for the exposed services, for use by client generators and API
// browsers.
//
// Source: https://spec.openapis.org/oas/v3.1.0
#pragma once

#include <string>
#include <vector>

#include "gateway/exposed_service.hpp"

namespace troupe::gateway {

/// Returns the OpenAPI document for `services` as JSON. Methods that take a stream from the client are
/// omitted.
std::string generate_openapi(const std::vector<service_ptr>& services);

}  // namespace troupe::gateway
