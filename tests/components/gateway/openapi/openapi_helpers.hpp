// Generates OpenAPI documents for tests.
#pragma once

#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include <troupe/reflection/interface_view.hpp>

#include "gateway/http/openapi.hpp"

namespace openapi {

/// Exposes all methods of a service.
inline troupe::gateway::service_ptr expose(troupe::reflection::interface_view view) {
  return std::make_shared<troupe::gateway::exposed_service>(
      std::make_shared<troupe::reflection::interface_view>(std::move(view)), std::vector<std::string>{"*"});
}

inline nlohmann::json generate(const std::vector<troupe::gateway::service_ptr>& services,
                               const troupe::gateway::openapi_options& options = {}) {
  return nlohmann::json::parse(troupe::gateway::generate_openapi(services, options));
}

}  // namespace openapi
