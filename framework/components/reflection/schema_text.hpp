// Formats the types and fields of a schema for help output and error messages.
#pragma once

#include <string>
#include <vector>

#include <capnp/schema.h>

#include "wire/schemas/type_properties.hpp"

namespace troupe::reflection {

/// Returns one line for each struct and enum that `roots` refer to, directly or indirectly, up to 200 lines.
/// Examples are "Item (name :Text)" and "Paper plain | lined". Wrappers and maps get no line of their own.
std::vector<std::string> types_text(const std::vector<capnp::StructSchema>& roots);
/// Returns example JSON with a placeholder or default value for each field, for a user to edit.
std::string example_json(capnp::StructSchema type);

}  // namespace troupe::reflection
