// The choices that a .proto file cannot express. `troupe idl import`, `troupe attach` and troupe_add_idl
// share them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <troupe/time.hpp>

namespace troupe::idl {

/// They become annotations of the services in `proto_set::files`.
struct import_options {
  /// Adds `$Troupe.expose(true)` to each service.
  bool expose = false;
  /// Globs for "PACKAGE.SERVICE.METHOD", with a method's name in the .proto file or in the schema. A method
  /// that matches is idempotent, unless it declares an idempotency.
  std::vector<std::string> idempotent{};
  /// If true, the import fails if one of those patterns matches no method.
  bool requires_matches = true;
  /// Replaces the timeout of each service. A new service otherwise gets one minute, because a gRPC call has
  /// no deadline by default.
  std::optional<duration> timeout{};
};

}  // namespace troupe::idl
