// What is served, as OpenAPI describes HTTP interfaces: for generators of clients, and for tools that show
// one.
//
// Source: https://spec.openapis.org/oas/v3.1.0
#pragma once

#include <string>
#include <vector>

#include "gateway/node_interface.hpp"

namespace troupe::gateway {

/// JSON. Methods that take a stream are left out: they are not called over HTTP.
std::string openapi_of(const std::vector<interface_ptr>& services);

}  // namespace troupe::gateway
