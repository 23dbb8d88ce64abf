// Collects the schema nodes of an interface, so that a tool can load them and call it without generated code.
#pragma once

#include <vector>

#include <capnp/schema.h>

namespace troupe::reflection {

/// Returns the interface, its superclasses, and every type that their methods refer to, without duplicates.
std::vector<capnp::Schema> schema_nodes(capnp::InterfaceSchema interface);

}  // namespace troupe::reflection
