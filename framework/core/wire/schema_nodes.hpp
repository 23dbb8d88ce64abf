// Collects the schema nodes of an interface, so that a tool can load them and call it without generated code.
#pragma once

#include <cstdint>
#include <vector>

#include <capnp/schema.h>

namespace troupe::reflection {

/// Returns the interface, its superclasses, and every type that their methods refer to, without duplicates.
std::vector<capnp::Schema> schema_nodes(capnp::InterfaceSchema interface);
/// Returns a hash of those nodes, including their annotations.
std::uint64_t schema_digest(capnp::InterfaceSchema interface);

}  // namespace troupe::reflection
