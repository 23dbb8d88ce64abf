// Validates `$Troupe.http` and `$Troupe.header`.
#pragma once

#include <string>
#include <vector>

#include <capnp/schema.h>

#include "reflection/fields/http_rule.hpp"

namespace troupe::capnpc {

/// Checks the routes of all services that are compiled together.
class route_checker {
 public:
  /// Returns the mistakes in the routes of `method`, including conflicts with those of earlier calls.
  std::vector<std::string> check(const std::string& service, capnp::InterfaceSchema::Method method);

 private:
  struct known_route {
    std::string service, method;
    reflection::http_rule rule;
  };
  std::vector<known_route> routes_;
};

}  // namespace troupe::capnpc
