// Types and fields of a schema as people read them.
#pragma once

#include <string>
#include <vector>

#include <capnp/schema.h>

namespace troupe::reflection {

/// "Text", "List(Item)", "Box(Item)".
std::string type_name(capnp::Type type);
/// "(user :Text, count :UInt32)".
std::string fields_text(capnp::StructSchema of);

/// The structs and enums that these name, and those that they name in turn, each once: "Item (name :Text)",
/// "Paper plain | lined".
std::vector<std::string> types_text(const std::vector<capnp::StructSchema>& of);
/// JSON with a value for each field, to begin from.
std::string example_json(capnp::StructSchema of);

}  // namespace troupe::reflection
