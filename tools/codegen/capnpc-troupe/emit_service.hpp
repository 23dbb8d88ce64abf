// Emits a service's base class, with its descriptor, its default handlers and `dispatch`.
#pragma once

#include <string>

#include "model.hpp"

namespace troupe::capnpc {

std::string emit_service_class(const service_interface& service);
std::string emit_service_source(const service_interface& service);

}  // namespace troupe::capnpc
