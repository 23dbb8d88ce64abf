// The generated code that only a virtual actor has. Each function returns nothing for another service.
#pragma once

#include <string>

#include "model.hpp"

namespace troupe::capnpc {

/// Emits the part of the base class that offers the key, the state and the collections.
std::string emit_actor_members(const service_interface& service);
/// Emits the definitions for all virtual actors of `file`.
std::string emit_actor_source(const schema_file& file);
/// Emits the specialization of `actor_ref`.
std::string emit_actor_ref(const service_interface& service);

}  // namespace troupe::capnpc
