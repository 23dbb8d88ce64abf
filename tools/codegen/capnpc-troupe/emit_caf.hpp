// Generates the CAF typed actor of an interface, and its binding to the service and the stub. Only unary
// methods are part of it. See troupe/detail/caf_bridge.hpp.
#pragma once

#include <string>

#include "model.hpp"

namespace troupe::capnpc {

/// Returns the atoms and the typed actor, for the schema's namespace.
std::string emit_caf_actor(const service_interface& service);
/// Returns the specializations of `caf_binding`, for the namespace `troupe::detail`.
std::string emit_caf_binding(const service_interface& service);

}  // namespace troupe::capnpc
