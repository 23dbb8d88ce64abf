// Collects the schema nodes of an interface, so that a tool can load them and call it without generated code.
#pragma once

#include <cstdint>
#include <vector>

#include <capnp/schema.h>

namespace troupe::reflection {

/// Returns `root`, which is an interface or a struct, and then every type that it uses, without duplicates.
std::vector<capnp::Schema> schema_nodes(capnp::Schema root);
/// Returns a hash of those nodes, including their annotations.
std::uint64_t schema_digest(capnp::InterfaceSchema interface);

}  // namespace troupe::reflection
