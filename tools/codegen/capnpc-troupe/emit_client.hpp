// Emits a service's two client stubs: one with value types, and one with Readers and Builders.
#pragma once

#include <string>

#include "model.hpp"

namespace troupe::capnpc {

std::string emit_client_class(const service_interface& service);
std::string emit_client_source(const service_interface& service);

}  // namespace troupe::capnpc
